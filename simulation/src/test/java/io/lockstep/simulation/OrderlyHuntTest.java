package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Seeds with orderly stops find a stop that is wrongly believed (P3). */
class OrderlyHuntTest {
  @Test
  @Tag("soak")
  void believingEveryRestartIsFound() {
    Seeds.with(Feature.ORDERLY_STOPS)
        .from(1)
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.sets.ReplicaSetController",
                "kept ? config.lossEpoch() : epoch",
                "config.lossEpoch()"));
  }

  @Test
  @Tag("soak")
  void breakingOffAChangeOfSeveralPiecesIsFound() {
    Seeds.with(Feature.ONLY_ORDERLY_STOPS, Feature.SEGMENTS)
        .from(1)
        .assertFind(
            Patch.of(
                "io.lockstep.replication.segments.HeldCall", "hold.mayFinish()", "hold.isValid()"));
  }
}
