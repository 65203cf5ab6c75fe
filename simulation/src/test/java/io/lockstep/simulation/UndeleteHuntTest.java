package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the seeds of the hunt that undo a deletion or a revert (P48). */
@Tag("soak")
class UndeleteHuntTest {
  private static final int COUNT = Integer.getInteger("undelete.seeds", 6);

  @Test
  void deletedVolumesComeBackWhole() {
    Seeds.with(Feature.UNDELETE).assertPass(COUNT);
  }

  @Test
  void revertsCanBeUndone() {
    Seeds.with(Feature.REVERT).assertPass(COUNT / 2);
  }

  @Test
  void fullDiskThatEndsAVolumeByItselfIsFound() {
    Seeds.with(Feature.UNDELETE)
        .atMost(6)
        .showing("a deleted volume has ended too early")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.server.sets.DeletedVolumes",
                "Room lacking = lacking(said);",
                "Room lacking = said.getFreeBytes() == 0 ? Room.ofBytes(1) : lacking(said);"));
  }

  @Test
  void clockThatRunsOnAfterARestoreIsFound() {
    Seeds.with(Feature.UNDELETE)
        .atMost(12)
        .showing("a restored master may end")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.catalogue.Deletions", "setHeld(true)", "setHeld(false)"));
  }
}
