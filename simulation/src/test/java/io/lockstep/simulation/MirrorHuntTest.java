package io.lockstep.simulation;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The seeds of the hunt in which one volume mirrors another (P51). */
class MirrorHuntTest {
  private static final Seeds MIRRORS = Seeds.of(Workload.MIRRORS);

  @Test
  @Tag("soak")
  @Timeout(900)
  void pairsEqualTheSourceThroughStormsAndSwitches() {
    MIRRORS.from(Long.getLong("mirror.first", 1)).assertPass(Integer.getInteger("mirror.seeds", 1));
  }
}
