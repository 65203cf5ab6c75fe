package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.catalogue.RestoreQuorum;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of a restore, in seeds that production passes. */
class RestoreHuntTest {
  private static final int SEEDS_MAX = 200;

  enum Mutant {
    OPENS_ON_ANY_MEMBERS,
    IGNORES_MISSING_SETS,
    ADDS_UP_DISTANCES,
    DELETES_TEMPORARY_FILES;

    Patch patch() {
      return switch (this) {
        case OPENS_ON_ANY_MEMBERS ->
            Patch.of(
                RestoreQuorum.class,
                "unknown < newest.minReplicas()",
                "answered.size() >= newest.minReplicas()");
        case IGNORES_MISSING_SETS ->
            Patch.of(MissingSets.class, "return missing;", "return new TreeSet<>();");
        case ADDS_UP_DISTANCES ->
            Patch.of(
                Restoring.class,
                "Math.max(floor, number + numbersIn(nowNs - takenNs) + 1)",
                "number + (((nowNs - takenNs) / SECOND_NS + CLOCKS_SECONDS) << 20)");
        case DELETES_TEMPORARY_FILES ->
            Patch.of(Restoring.class, "rescueTemporaryFiles(state, namespace);", "");
      };
    }
  }

  @Test
  void seedWithThreeMastersPasses() {
    long seed = 1_000_441;
    assertThat(Recipe.of(seed).agenda().drills()).contains(Drills.Drill.BUSY_RESTORES);
    assertThat(problems(seed)).isEmpty();
  }

  @Test
  void seedThatChecksSnapshotsPasses() {
    long seed = 1_798_810_001_657L;
    assertThat(Recipe.of(seed).agenda().drills()).contains(Drills.Drill.SNAPSHOT_RESTORE);
    assertThat(problems(seed)).isEmpty();
  }

  @Test
  void fileThatIsKnownOnlyFromASegmentDoesNotReadAsEmpty() {
    long seed = 1_798_740_487_843L;
    assertThat(problems(seed)).isEmpty();
    assertThat(
            Patch.of(MissingSets.class, "file.getSize() > 0", "true")
                .call(() -> problems(seed).toString()))
        .contains("of 0 bytes");
  }

  /** In the gate, scripted tests catch these. */
  @Tag("soak")
  @ParameterizedTest
  @CsvSource({
    "OPENS_ON_ANY_MEMBERS, 1000610",
    "IGNORES_MISSING_SETS, 1000324",
    "ADDS_UP_DISTANCES, 1000194",
    "DELETES_TEMPORARY_FILES, 1000168"
  })
  void seedsWithRestoresFindIt(Mutant mutant, long first) {
    long seed = mutant.patch().call(() -> firstFailing(first));
    System.out.println(mutant + ": seed " + seed);
    assertThat(seed).as("the seed that finds %s", mutant).isPositive();
    assertThat(problems(seed)).as("simulate --replay %d", seed).isEmpty();
  }

  private static long firstFailing(long first) {
    return LongStream.iterate(first, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).agenda().drills().contains(Drills.Drill.BUSY_RESTORES))
        .limit(SEEDS_MAX)
        .filter(seed -> !problems(seed).isEmpty())
        .findFirst()
        .orElse(0);
  }

  private static List<String> problems(long seed) {
    List<String> problems =
        Recipe.of(seed).simulation(Variants.production()).endingEarly().run(note -> {}).problems();
    problems.forEach(problem -> System.out.println(problem.lines().findFirst().orElse("")));
    return problems;
  }
}
