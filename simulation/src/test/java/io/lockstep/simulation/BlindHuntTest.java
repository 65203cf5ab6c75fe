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
    long first = Long.getLong("seed", 1);
    List<PastBug> missed =
        Stream.of(PastBug.values()).parallel().filter(bug -> !isFound(bug, first)).toList();
    System.out.println("missed: " + missed);
    assertThat(missed).hasSizeLessThanOrEqualTo(PastBug.values().length / 10);
  }

  /** Those that many seeds find, so that a change of the seeds costs the gate little. */
  @ParameterizedTest
  @CsvSource({
    "SHARES_TOKEN, 2",
    "COPY_GROWS_EARLY, 4",
    "HEAL_EMPTIES_LOST_COPY, 11",
    "WRITE_OUTLIVES_LEASE, 82",
    "SOURCE_WITHOUT_CHECKSUMS, 2",
    "TWO_SENDERS, 11",
    "HEAL_FROM_RESTARTED_SOURCE, 96",
    "NO_FENCE, 29",
    "UNCHECKED_FIRST, 58"
  })
  void watchesSeeABugBeforeAnyProgramDoes(PastBug bug, long first) {
    assertThat(isFound(bug, first)).isTrue();
  }

  private static boolean isFound(PastBug bug, long first) {
    for (long seed = first; seed < first + SEEDS; seed++) {
      List<String> problems = problems(seed, Set.of(bug));
      if (!problems.isEmpty()) {
        System.out.println(bug + ": seed " + seed + ": " + problems.get(0));
        if (!HuntTest.fixedSeeds().contains(seed)) {
          assertThat(problems(seed, Set.of())).as("simulate --replay %d", seed).isEmpty();
        }
        return true;
      }
    }
    return false;
  }

  private static List<String> problems(long seed, Set<PastBug> bugs) {
    return Recipe.of(seed)
        .simulation(PastBug.planted(bugs))
        .endingEarly()
        .run(note -> {})
        .problems();
  }
}
