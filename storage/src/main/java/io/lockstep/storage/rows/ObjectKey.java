package io.lockstep.storage.rows;

/** Identifies an object on one daemon. Immutable. */
public record ObjectKey(long set, long inode) {
  @Override
  public String toString() {
    return Long.toHexString(set) + "/" + Long.toHexString(inode);
  }
}
