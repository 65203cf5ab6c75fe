package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Seeds with orderly stops find errors without a cause, and stops that are wrongly believed (P3).
 */
class OrderlyHuntTest {
  private static final int SEEDS_MAX = 60;

  @Test
  void breakingOffAChangeOfSeveralPiecesIsFound() {
    assertFound(
        Patch.of("io.lockstep.replication.segments.HeldCall", "hold.mayFinish()", "hold.isValid()"),
        OrderlyStops.Mode.ALONE,
        3_000_536);
  }

  @Test
  @Tag("soak")
  void believingEveryRestartIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.catalogue.ReplicaSetController",
            "kept ? config.lossEpoch() : epoch",
            "config.lossEpoch()"),
        OrderlyStops.Mode.AMONG_FAULTS,
        3_000_197);
  }

  private static void assertFound(Patch mutant, OrderlyStops.Mode mode, long first) {
    long seed = mutant.call(() -> firstFailing(mode, first));
    assertThat(seed).isPositive();
    assertThat(problems(seed)).as("simulate --replay %d", seed).isEmpty();
  }

  private static long firstFailing(OrderlyStops.Mode mode, long first) {
    return LongStream.iterate(first, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).orderlyStops().equals(Optional.of(mode)))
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
