package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.cluster.SegmentMutant;
import io.lockstep.simulation.cluster.Variants;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of P26, in seeds that production passes. */
class SegmentHuntTest {
  private static final int SEEDS_MAX = 60;

  @ParameterizedTest
  @CsvSource({
    "HEAD_SIZE_CUTS_FILE, 9",
    "SEGMENT_MOVES_TOKEN, 6",
    "HIDES_CHANGES, 6",
    "NO_TRIM, 15"
  })
  void seedsWithSegmentsFindIt(SegmentMutant mutant, long first) throws Exception {
    for (long seed = first; seed < first + SEEDS_MAX; seed++) {
      if (Recipe.of(seed).features().contains(Recipe.Feature.SEGMENTS) && finds(seed, mutant)) {
        System.out.println(mutant + ": seed " + seed);
        // HuntTest has run the others.
        if (seed > HuntTest.FIXED_SEEDS) {
          passes(seed, Variants.production());
        }
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  private static boolean finds(long seed, SegmentMutant mutant) throws Exception {
    try {
      mutant.run(() -> passes(seed, mutant.variants()));
      return false;
    } catch (AssertionError caught) {
      return true;
    }
  }

  private static void passes(long seed, Variants variants) {
    assertThat(Recipe.of(seed).simulation(variants).endingEarly().run(note -> {}).problems())
        .as("seed %d", seed)
        .isEmpty();
  }
}
