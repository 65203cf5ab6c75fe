package io.lockstep.storage.repair;

import io.lockstep.storage.marks.DirtyMark;
import org.jspecify.annotations.Nullable;

/**
 * What this run of a daemon remembers about a copy. None of it is durable. Immutable.
 *
 * @param owner the repair that may change the copy
 * @param residue an earlier run left a mark, and no heal or settling has followed
 * @param copiedDirty the repair has copied bytes of a write that may never reach the others
 * @param cleared the newest dirty mark whose clear has arrived, even if this copy never had it
 */
public record RepairNotes(
    @Nullable Repair owner, boolean residue, boolean copiedDirty, @Nullable DirtyMark cleared) {
  public static RepairNotes atStart(boolean residue) {
    return new RepairNotes(null, residue, false, null);
  }

  public RepairNotes withOwner(@Nullable Repair repair) {
    return new RepairNotes(repair, residue, copiedDirty, cleared);
  }

  public RepairNotes withoutResidue() {
    return new RepairNotes(owner, false, copiedDirty, cleared);
  }

  public RepairNotes withCopiedDirty(boolean copied) {
    return new RepairNotes(owner, residue, copied, cleared);
  }

  public RepairNotes withCleared(DirtyMark mark) {
    return new RepairNotes(owner, residue, copiedDirty, DirtyMark.newer(cleared, mark));
  }

  /** Returns the mark, or null if its clear, or that of a later one, has arrived. */
  public @Nullable DirtyMark uncleared(@Nullable DirtyMark mark) {
    return cleared != null && DirtyMark.newer(cleared, mark).equals(cleared) ? null : mark;
  }
}
