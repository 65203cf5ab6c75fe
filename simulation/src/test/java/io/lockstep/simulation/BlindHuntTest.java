package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Measures the hunt: it must find past bugs, one at a time, with no hint. A bug counts only if it
 * fails a seed that production passes.
 */
@Timeout(1_800)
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

  /** Those that many seeds find, so that a change of the seeds costs the gate little. */
  @ParameterizedTest
  @CsvSource({
    "SHARES_TOKEN, 1",
    "COPY_GROWS_EARLY, 1",
    "HEAL_EMPTIES_LOST_COPY, 1",
    "WRITE_OUTLIVES_LEASE, 1",
    "SOURCE_WITHOUT_CHECKSUMS, 1",
    "TWO_SENDERS, 1",
    "HEAL_FROM_RESTARTED_SOURCE, 1",
    "NO_FENCE, 1",
    "UNCHECKED_FIRST, 1"
  })
  void watchesSeeABugBeforeAnyProgramDoes(PastBug bug, long first) {
    Seeds storms = Seeds.of(Workload.BURSTS).and(recipe -> recipe.faults().contains(Fault.STORM));

    assertThat(isFound(bug, storms.from(first))).isTrue();
  }

  private static boolean isFound(PastBug bug, Seeds seeds) {
    return seeds
        .atMost(SEEDS)
        .find(bug, seed -> Seeds.run(seed, PastBug.planted(Set.of(bug))).problems());
  }
}
