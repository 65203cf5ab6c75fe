package io.lockstep.storage.repair;

import io.lockstep.storage.marks.ObjectMarks;

/**
 * All that decides the repair of one copy. Immutable.
 *
 * @param busy a mount's change is admitted, and not executed yet
 * @param written a mount has changed the copy at this epoch, while the member heals
 * @param claimed nothing has settled or deleted the copy since its heal asked the source
 * @param doubted a failure may have lost writes, and no reopening has told the mounts (P3)
 */
public record CopyState(
    ObjectMarks marks,
    RepairNotes notes,
    Bytes bytes,
    boolean busy,
    boolean written,
    boolean claimed,
    boolean doubted) {
  /** How far the disk has the bytes that the copy's file shows. */
  public enum Bytes {
    SYNCED,
    UNSYNCED,
    /** After a failed sync, they may be in memory only. No sync helps until they are rewritten. */
    STALE,
    /** A write or sync has failed, and the file is out of use. */
    STOPPED
  }

  CopyState with(ObjectMarks nextMarks, RepairNotes nextNotes) {
    return new CopyState(nextMarks, nextNotes, bytes, busy, written, claimed, doubted);
  }

  /** With these marks, and free for another repair. */
  CopyState released(ObjectMarks nextMarks) {
    return with(nextMarks, notes.withOwner(null));
  }
}
