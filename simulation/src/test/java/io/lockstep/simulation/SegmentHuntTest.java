package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.cluster.SegmentMutant;
import io.lockstep.simulation.cluster.Variants;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of P26, in seeds that production passes. */
class SegmentHuntTest {
  private static final int SEEDS_MAX = 60;
  private static final int LARGE_SEEDS_MAX = 200;

  @ParameterizedTest
  @CsvSource({
    "HEAD_SIZE_CUTS_FILE, 9",
    "SEGMENT_MOVES_TOKEN, 6",
    "HIDES_CHANGES, 9",
    "NO_TRIM, 15"
  })
  void seedsWithSegmentsFindIt(SegmentMutant mutant, long first) throws Exception {
    for (long seed = first; seed < first + SEEDS_MAX; seed++) {
      if (Recipe.of(seed).features().contains(Recipe.Feature.SEGMENTS) && finds(seed, mutant)) {
        System.out.println(mutant + ": seed " + seed);
        // HuntTest has run the others.
        if (!HuntTest.fixedSeeds().contains(seed)) {
          passes(seed);
        }
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  /**
   * With {@code -Dlarge.first=1000000}, it prints the counts for simulation/src/test/mutants.md.
   */
  @ParameterizedTest
  @CsvSource({
    "TAKES_OLD_TOKEN, 1000000",
    "IGNORES_TAIL, 1000016",
    "FREEZES_SEGMENTS, 1000008",
    "WAITS_SILENTLY, 1000008",
    "UNSYNCED_FLOOR, 1000000",
    "CUTS_BEFORE_LABEL, 1000008",
    "DROPS_WITH_BYTES, 1000024",
    "UNMARKED_LAYOUT, 1000000",
    "RELEASES_FILE_FIRST, 1000008",
    "RELEASES_UNSYNCED, 1000008",
    "CLOSES_UNSYNCED, 1000000",
    "SETTLES_HEAD_ALONE, 1000088",
    "KEEPS_LOSSES, 1000008"
  })
  @Tag("soak")
  @Timeout(900)
  void seedsWithLargeFilesFindIt(SegmentMutant mutant, long stored) throws Exception {
    long[] seeds = largeSeeds(Long.getLong("large.first", stored)).limit(LARGE_SEEDS_MAX).toArray();
    for (int i = 0; i < seeds.length; i++) {
      if (finds(seeds[i], mutant)) {
        System.out.println(mutant + ": seed " + seeds[i] + ", " + (i + 1) + " tried");
        passes(seeds[i]);
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  @Test
  void seedWithLargeFilesPasses() {
    passes(largeSeeds(1_000_008).findFirst().orElseThrow());
  }

  private static LongStream largeSeeds(long first) {
    return LongStream.iterate(first, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).work() == Recipe.Work.LARGE_FILES);
  }

  private static boolean finds(long seed, SegmentMutant mutant) throws Exception {
    try {
      mutant.run(() -> passes(seed));
      return false;
    } catch (AssertionError caught) {
      return true;
    }
  }

  private static void passes(long seed) {
    assertThat(
            Recipe.of(seed)
                .simulation(Variants.production())
                .endingEarly()
                .run(note -> {})
                .problems())
        .as("seed %d", seed)
        .isEmpty();
  }
}
