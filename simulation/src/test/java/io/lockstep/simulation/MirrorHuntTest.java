package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The seeds of the hunt in which one volume mirrors another (P51). */
class MirrorHuntTest {
  private static final Seeds MIRRORS = Seeds.of(Workload.MIRRORS);
  private static final Seeds RESTORED = Seeds.with(Feature.RESTORED_SOURCES).atMost(6);

  @Test
  @Tag("soak")
  void pairsEqualTheSourceThroughStormsAndSwitches() {
    MIRRORS.from(Long.getLong("mirror.first", 1)).assertPass(Integer.getInteger("mirror.seeds", 1));
  }

  @Test
  @Tag("soak")
  void seedsFindAMirrorThatFollowsItsRestoredSource() {
    RESTORED
        .showing("has gone back in time")
        .assertFind(Patch.of("io.lockstep.mirror.MirrorMasters", "onBaseLost(reply);", ""));
  }

  @Test
  @Tag("soak")
  void seedsFindThatTheNewestCopyIsPruned() {
    RESTORED
        .showing("has lost its original")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.catalogue.MirrorSwitches", "PairHistory.onLost(lost);", ""));
  }
}
