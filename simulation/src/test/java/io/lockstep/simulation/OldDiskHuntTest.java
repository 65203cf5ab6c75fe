package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.wire.DirectoryAges;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** The hunt finds a master that takes an old disk for the current one (P30). */
class OldDiskHuntTest {
  private static final long FIRST = 1_000_009;
  private static final int SEEDS_MAX = 30;

  @Test
  void seedsWithRollbacksFindAnIgnoredStamp() {
    long seed =
        Patch.of(DirectoryAges.class, "own.getStamp() < remembered.getStamp()", "false")
            .call(OldDiskHuntTest::firstFailing);

    assertThat(seed).isPositive();
    assertThat(problems(seed)).as("simulate --replay %d", seed).isEmpty();
  }

  private static long firstFailing() {
    return LongStream.iterate(FIRST, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).rollsDisksBack())
        .limit(SEEDS_MAX)
        .filter(seed -> !problems(seed).isEmpty())
        .findFirst()
        .orElse(0);
  }

  private static List<String> problems(long seed) {
    List<String> problems =
        Recipe.of(seed).simulation(Variants.production()).endingEarly().run(note -> {}).problems();
    System.out.println("seed " + seed + ": " + problems.stream().limit(1).toList());
    return problems;
  }
}
