package io.lockstep.replication.eagerlock;

/** The kinds of operation under the eager lock. Immutable. */
public enum Kind {
  /** Reads. A shared lease is enough. Belongs to no cycle, because it changes nothing. */
  READ(Mode.SHARED),
  /** A read whose bytes programs may then change through a mapping (P60). */
  FILL(Mode.EXCLUSIVE),
  /** Sends one transaction to the members, which set the dirty mark of the current cycle. */
  WRITE(Mode.EXCLUSIVE),
  /**
   * Keeps the exclusive lease but sends nothing to the members itself, so it belongs to no cycle.
   * An open write buffer is a hold as long as bytes may wait in it. Its flushes are WRITEs that
   * name it as their parent.
   */
  HOLD(Mode.EXCLUSIVE);

  private final Mode mode;

  Kind(Mode mode) {
    this.mode = mode;
  }

  boolean isRead() {
    return this == READ || this == FILL;
  }

  public Mode mode() {
    return mode;
  }
}
