package io.lockstep.storage.rows;

/**
 * Identifies the objects of one replica that may share blocks: an object, its copies, and their
 * copies. Immutable.
 */
public record Family(long set, long id) {
  /** Takes the place of a family for the sweep of all shared rows. No family has the id 0. */
  public static final Family ROWS = new Family(0, 0);

  @Override
  public String toString() {
    return Long.toHexString(set) + "/" + Long.toHexString(id);
  }
}
