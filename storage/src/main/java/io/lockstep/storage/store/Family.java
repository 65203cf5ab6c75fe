package io.lockstep.storage.store;

/**
 * Identifies the objects of one replica that may share blocks: an object, its copies, and their
 * copies. Immutable.
 */
public record Family(long set, long id) {
  @Override
  public String toString() {
    return Long.toHexString(set) + "/" + Long.toHexString(id);
  }
}
