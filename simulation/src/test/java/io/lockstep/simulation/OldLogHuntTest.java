package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.raft.Witnesses;
import io.lockstep.simulation.cluster.Variants;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Seeds of the hunt in which masters go back pass, and find each missing rule of P30. */
class OldLogHuntTest {
  private static final int SEEDS = Integer.getInteger("oldlogs.seeds", 3);
  private static final int SEARCH_MAX = 100;

  private static LongStream seeds() {
    return LongStream.iterate(Recipe.FIRST_GUARDED, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).agenda().drills().contains(Drills.Drill.OLD_LOGS));
  }

  private static String problems(long seed) {
    return String.join(
        "\n", Recipe.of(seed).simulation(Variants.production()).run(note -> {}).problems());
  }

  @Test
  void noOldLogServesAndNoCurrentOneIsDiscarded() {
    seeds().limit(SEEDS).forEach(seed -> assertThat(problems(seed)).as("seed %d", seed).isEmpty());
  }

  @Test
  @Tag("soak")
  void oneOfThreeMastersCatchesUpUnderOtherFaults() {
    LongStream.iterate(Recipe.FIRST_GUARDED, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).rollsMastersBack())
        .limit(SEEDS)
        .forEach(seed -> assertThat(problems(seed)).as("seed %d", seed).isEmpty());
  }

  @Test
  void leaderThatIgnoresALateDaemonIsFound() {
    find(
        Patch.of("io.lockstep.metadata.server.Heartbeats", "lead.lasting.stopAsOld().run();", ""),
        2_000_118,
        "old log");
  }

  /** In the gate, WitnessesTest has the mutants of this decision. */
  @Test
  @Tag("soak")
  void mastersThatIgnoreTheDaemonsAtTheirStartAreFound() {
    Patch patch =
        Patch.of(Witnesses.class, "seen.getApplied() > Math.max(0, log.getLast())", "false");
    find(patch, 0, "old log of 1 masters");
    find(patch, 0, "old log of 3 masters");
  }

  private static void find(Patch patch, long first, String symptom) {
    long found =
        seeds()
            .dropWhile(seed -> seed < first)
            .limit(SEARCH_MAX)
            .filter(seed -> patch.call(() -> problems(seed)).contains(symptom))
            .findFirst()
            .orElseThrow(() -> new AssertionError(patch + " survives"));
    System.out.println(patch + ", " + symptom + ": seed " + found);
    assertThat(problems(found)).isEmpty();
  }
}
