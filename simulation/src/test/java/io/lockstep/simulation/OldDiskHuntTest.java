package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.DirectoryAges;
import org.junit.jupiter.api.Test;

/** The hunt finds a master that takes an old disk for the current one (P30). */
class OldDiskHuntTest {
  @Test
  void seedsWithRollbacksFindAnIgnoredStamp() {
    Seeds.with(Feature.DISK_ROLLBACKS)
        .from(1)
        .assertFind(
            Patch.of(DirectoryAges.class, "own.getStamp() < remembered.getStamp()", "false"));
  }
}
