package io.lockstep.storage.marks;

/** Whether the bytes of an object on this member are complete and can be trusted. */
public enum Copy {
  /** The bytes are what clients wrote. */
  WHOLE,
  /** A repair has replaced some of the bytes from a source, but not all. */
  HALF,
  /**
   * A sync of the bytes failed. What is read may exist in memory only, and be gone after a power
   * failure. So a repair writes the marked regions again, also in a later run. Heal also leaves
   * this state on a copy that it cannot compare, but that has all synced bytes (I14).
   */
  LOST,
  /**
   * Heal has given up, or an unusable file was put aside (I14). The bytes are as little to be
   * trusted as lost ones, and may also lack writes that were synced.
   */
  MISSING;

  /** Whether a repair must write the marked regions again before it begins. */
  public boolean isUntrusted() {
    return this == LOST || this == MISSING;
  }
}
