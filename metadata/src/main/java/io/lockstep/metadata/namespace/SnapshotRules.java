package io.lockstep.metadata.namespace;

import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.SnapshotRecord;

/**
 * The decisions about what is kept for snapshots. They are separate from the bookkeeping so that a
 * test can change one and show what fails without it. Production uses {@link #PRODUCTION}.
 * Immutable.
 */
class SnapshotRules {
  static final SnapshotRules PRODUCTION = new SnapshotRules();

  /** Whether rows are still kept for this snapshot. */
  boolean mayKeepFor(SnapshotRecord snapshot) {
    return !isDeleting(snapshot);
  }

  static boolean isDeleting(SnapshotRecord snapshot) {
    return snapshot.getState() == SnapshotRecord.State.DELETING;
  }

  /** Whether an older snapshot reads the rows of newer ones that are being deleted. */
  boolean countsDeleting() {
    return true;
  }

  /**
   * Whether the bytes of a file are in its copy: not before the copy is whole, and then for ever.
   */
  boolean isKept(KeptObjectRecord copy) {
    return copy.getWhole();
  }

  /** Whether older snapshots may need a file that has no name in the newest one. */
  boolean asksOlder() {
    return true;
  }

  /** Whether a snapshot gets the object of a deleted file. */
  boolean takesOver() {
    return true;
  }

  /** Whether a row goes to the next older snapshot when its own one is deleted. */
  boolean passesOn(boolean olderHasOne) {
    return !olderHasOne;
  }

  /** Whether a revert replaces a file by a copy, given what happened to it since the snapshot. */
  boolean replaces(boolean written, boolean deleted) {
    return written || deleted;
  }

  /**
   * Whether a revert or a clone uses a copy that the members have made.
   *
   * @param newestTry false = the copy was given up meanwhile
   * @param sameSource false = the source may have been written or deleted while it was copied
   */
  boolean usesCopy(boolean newestTry, boolean sameSource) {
    return newestTry && sameSource;
  }

  /** Whether the rows that a revert changes are kept for snapshots, as with any other change. */
  boolean revertKeepsRows() {
    return true;
  }
}
