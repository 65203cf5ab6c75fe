package io.lockstep.core;

/**
 * The decisions of mounts, lockd and the master that make the pieces of a large file act as one
 * (P26). Production uses {@link #PRODUCTION}; tests change one at a time. Internal. Immutable.
 */
public class SegmentRules {
  public static final SegmentRules PRODUCTION = new SegmentRules();

  protected SegmentRules() {}

  // ---- the master and lockd

  /** Whether a report about a segment changes its file in a way that backups and diffs see. */
  public boolean countsChanges() {
    return true;
  }

  /** Whether the size of a file is withheld while its tail is being written or settled. */
  public boolean awaitsTail() {
    return true;
  }

  /** Whether a new segment counts at its full size when the next one is placed. */
  public boolean countsPromisedBytes() {
    return true;
  }

  /** Whether segments are granted while a snapshot waits for the writers of their files. */
  public boolean grantsDuringFreeze() {
    return true;
  }

  // ---- the mount

  /** Whether a call that waits for the file's lease tells which pages it keeps locked (P12). */
  public boolean announcesWaits() {
    return true;
  }

  /** Whether the bytes below a new floor are durable before it is logged. */
  public boolean syncsBeforeFloor() {
    return true;
  }

  /** Whether the bytes beyond the floor are removed before the file gets a tail again. */
  public boolean trimsBeforeTail() {
    return true;
  }

  /** Whether the head's label has a lower floor before any byte is cut. */
  public boolean labelsCutFirst() {
    return true;
  }

  /** Whether the object of a segment is empty before the segment leaves its file. */
  public boolean emptiesBeforeDrop() {
    return true;
  }

  /** Whether a layout is sent under a dirty mark, so that settling fences a late one (I15). */
  public boolean marksLayoutChange() {
    return true;
  }

  /** Whether the leases of written segments end before that of their file. */
  public boolean releasesSegmentsFirst() {
    return true;
  }

  /**
   * Whether a segment is synced before its release: the next holder's fsync does not know of it.
   */
  public boolean syncsBeforeRelease() {
    return true;
  }

  /** Whether a file counts as settled only after those of its segments that can be reached. */
  public boolean awaitsSettling() {
    return true;
  }

  /** Whether close syncs the segments before the tail. */
  public boolean syncsAtClose() {
    return true;
  }

  /** Whether the losses and unclean ends of a segment are those of its file. */
  public boolean sharesLosses() {
    return true;
  }
}
