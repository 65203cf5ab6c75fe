package io.lockstep.metadata.namespace;

/**
 * The values that the leader puts into the log entry of a mutation, so that every master applies it
 * alike. Immutable.
 *
 * @param wallTimeNs nanoseconds since 1970: the time of every "now" of this mutation
 * @param set the replica set for a regular file, if this mutation creates one; 0 = there is none
 * @param inode a reserved number for what this mutation creates (P18); 0 = it gets the next one
 * @param loggedNs the time of the leader; {@code wallTimeNs} may be that of a mount (P18)
 */
public record Stamp(long wallTimeNs, long set, long inode, long loggedNs) {
  public Stamp(long wallTimeNs, long set) {
    this(wallTimeNs, set, 0, wallTimeNs);
  }
}
