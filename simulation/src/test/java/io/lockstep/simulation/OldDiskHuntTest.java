package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.wire.DirectoryAges;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The hunt finds a master that takes an old disk for the current one (P30, P55). */
@Tag("soak")
class OldDiskHuntTest {
  @Test
  void seedsWithRollbacksFindAnIgnoredStampAndTally() {
    Seeds.with(Feature.DISK_ROLLBACKS)
        .from(9)
        .assertFind(
            Patch.of(DirectoryAges.class, "own.getStamp() < remembered.getStamp()", "false")
                .and("|| forgot", ""));
  }

  @Test
  void seedsWithAForgetfulDiskFindAnIgnoredTally() {
    Seeds.with(Feature.FORGETFUL_DISK)
        .from(21)
        .assertFind(Patch.of(DirectoryAges.class, "|| forgot", ""));
  }
}
