package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.PlantedSizeRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.explore.SizeVariant;
import io.lockstep.simulation.faults.AimedFaults.Plot;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.simulation.faults.FaultRounds;
import io.lockstep.simulation.work.BurstWork;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that random bursts of changes find planted bugs about sizes (I15), and none in production.
 */
class BurstsTest {
  private static final int SEEDS_MAX = 200;
  private static final int NEW_SEEDS = 300;

  /** One plot for each bug saves most of the seeds. Chance still picks all calls and times. */
  @ParameterizedTest
  @CsvSource({
    "TWO_SENDERS, REPEATED, 5",
    "NO_FENCE, LATE_AT_MEMBERS, 1",
    "UNCHECKED_FIRST, NEVER_DURABLE, 6",
    "REPORTS_BUFFERED, LATE_AT_MEMBERS, 12",
    "SHARES_TOKEN, LATE_AT_NEXT_MASTER, 1"
  })
  @Tag("soak")
  void randomSeedsFindThePlantedBug(SizeVariant bug, Plot plot, long from) {
    for (long seed = from; seed < from + SEEDS_MAX; seed++) {
      List<String> wrong =
          problems(seed, bug, plot).stream().filter(BurstsTest::isAboutAFile).toList();
      if (!wrong.isEmpty()) {
        System.out.println(bug + ": noticed by seed " + seed + ": " + wrong.get(0));
        assertThat(problems(seed, SizeVariant.LOCKSTEP, plot))
            .as("production, seed %d", seed)
            .isEmpty();
        return;
      }
    }
    fail("%s survives %d seeds", bug, SEEDS_MAX);
  }

  @Test
  @Tag("long")
  void randomSeedsFindATruncationThatIsNeverReported() {
    Patch mutant =
        Patch.of(
            "io.lockstep.replication.writes.Resize",
            "result.complete(",
            "if (!objectOnly) { file.buffer().told(file.buffer().version()); } result.complete(");
    Seeds.with(Feature.HEALTHY)
        .and(Recipe::hasShippedSettings)
        .from(190)
        .showing("I15|wrong size")
        .assertFind("unreported truncation", mutant);
  }

  private static boolean isAboutAFile(String problem) {
    return problem.startsWith("burst")
        || problem.startsWith("sizes differ")
        || problem.contains("I15")
        || problem.contains("after a newer listing");
  }

  private static List<String> problems(long seed, SizeVariant variant, Plot plot) {
    Simulation simulation = bursts(seed, PlantedSizeRules.variants(variant.rules()), Set.of());
    simulation.part(FaultRounds.class).orElseThrow().follow(plot);
    return simulation.run(note -> {}).problems();
  }

  @Test
  @Tag("soak")
  void newSeedsPass() {
    long first = Long.getLong("seed", Long.getLong("chance", 1));
    int faults = 0;
    for (long seed = first; seed < first + NEW_SEEDS; seed++) {
      Simulation.Result result = bursts(seed, Variants.production(), Fault.usual()).run(note -> {});
      assertThat(result.problems()).as("simulate --bursts --seed %d --seeds 1", seed).isEmpty();
      faults += result.faultsHappened();
    }
    assertThat(faults).isGreaterThan(NEW_SEEDS);
  }

  private static Simulation bursts(long seed, Variants variants, Set<Fault> possible) {
    return new Simulation(seed, BurstWork.OPERATIONS, variants, possible, Set.of(Fault.AIMED))
        .withBursts();
  }
}
