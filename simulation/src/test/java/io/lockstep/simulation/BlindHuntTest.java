package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Measures the hunt: it must find past bugs with no hint. All bugs that are not found yet are
 * planted together, so one pass over the seeds serves all. A bug counts only if it alone fails a
 * seed that production passes.
 */
@Tag("soak")
@Timeout(1_800)
class BlindHuntTest {
  /** About five minutes on two cores. */
  private static final int SEEDS = 500;

  /** The others are listed as missed in docs/mutants.md. */
  private static final Set<PastBug> FOUND =
      EnumSet.of(
          PastBug.REPORTS_BUFFERED,
          PastBug.NO_FENCE,
          PastBug.SOURCE_WITHOUT_CHECKSUMS,
          PastBug.TWO_SENDERS,
          PastBug.HEAL_FROM_RESTARTED_SOURCE);

  @Test
  void huntFindsPastBugs() {
    Set<PastBug> hidden = EnumSet.allOf(PastBug.class);
    long first = Long.getLong("seed", 1);
    for (long seed = first; seed < first + SEEDS && !hidden.isEmpty(); seed++) {
      if (!problems(seed, hidden).isEmpty()) {
        assertThat(problems(seed, Set.of())).as("simulate --replay %d", seed).isEmpty();
        hidden.removeAll(culprits(seed, hidden));
      }
    }
    System.out.println("missed: " + hidden);
    assertThat(hidden).doesNotContainAnyElementsOf(FOUND);
  }

  private static List<PastBug> culprits(long seed, Set<PastBug> suspects) {
    List<PastBug> culprits =
        suspects.stream().filter(bug -> !problems(seed, Set.of(bug)).isEmpty()).toList();
    System.out.println("seed " + seed + " finds " + culprits);
    return culprits;
  }

  private static List<String> problems(long seed, Set<PastBug> bugs) {
    return Recipe.of(seed).simulation(PastBug.planted(bugs)).run(note -> {}).problems();
  }
}
