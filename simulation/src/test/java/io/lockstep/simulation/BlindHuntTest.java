package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.faults.Fault;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Measures the hunt: it must find past bugs, one at a time, with no hint. In the soak, a bug counts
 * only if it fails a seed that production passes.
 */
@Tag("long")
class BlindHuntTest {
  /** At most five minutes on two cores. */
  private static final int SEEDS = 500;

  @Test
  @Tag("soak")
  void huntFindsNineOfTenPastBugs() {
    Seeds all = Seeds.where(recipe -> true).from(Long.getLong("seed", 1));
    List<PastBug> missed =
        Stream.of(PastBug.values()).parallel().filter(bug -> !isFound(bug, all)).toList();
    System.out.println("missed: " + missed);
    assertThat(missed).hasSizeLessThanOrEqualTo(PastBug.values().length / 10);
  }

  /**
   * The gate saves time by naming a fault that shows each bug, and a first seed. {@link BurstsTest}
   * has more.
   */
  @ParameterizedTest
  @CsvSource({
    "SHARES_TOKEN, STORM, 1",
    "COPY_GROWS_EARLY, STORM, 350",
    "HEAL_EMPTIES_LOST_COPY, SYNC_FAILURE, 10566",
    "WRITE_OUTLIVES_LEASE, STORM, 3584",
    "SOURCE_WITHOUT_CHECKSUMS, STORM, 1",
    "TWO_SENDERS, STORM, 11490",
    "HEAL_FROM_RESTARTED_SOURCE, STORM, 8784",
    "NO_FENCE, AIMED, 29206"
  })
  void watchesSeeABugBeforeAnyProgramDoes(PastBug bug, Fault fault, long first) {
    Seeds seeds =
        Seeds.of(Workload.BURSTS)
            .and(recipe -> recipe.features().isEmpty() && recipe.faults().contains(fault));

    assertThat(isFound(bug, seeds.from(first))).isTrue();
  }

  private static boolean isFound(PastBug bug, Seeds seeds) {
    return seeds
        .atMost(SEEDS)
        .find(bug, seed -> Seeds.run(seed, PastBug.planted(Set.of(bug))).problems());
  }
}
