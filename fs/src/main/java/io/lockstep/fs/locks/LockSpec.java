package io.lockstep.fs.locks;

/**
 * What is locked and by whom. Immutable.
 *
 * @param flock true for flock(2), false for fcntl(2)
 * @param owner the kernel's number of a process, or for flock of an open file
 * @param end first byte behind the range; Long.MAX_VALUE = to the end of all files
 * @param pid of the process, for F_GETLK
 * @param circleNs how long it may wait in a circle of owners before that counts as a deadlock
 */
public record LockSpec(
    long inode, boolean flock, long owner, long start, long end, int pid, long circleNs) {
  /** A lock whose wait fails at once if it closes a circle. */
  public LockSpec(long inode, boolean flock, long owner, long start, long end, int pid) {
    this(inode, flock, owner, start, end, pid, 0);
  }

  public LockSpec withCircleNs(long durationNs) {
    return new LockSpec(inode, flock, owner, start, end, pid, durationNs);
  }

  /** An owner of locks on one file. */
  record Whose(long inode, boolean flock, long owner) {}

  Whose key() {
    return new Whose(inode, flock, owner);
  }

  /** Everything of this owner on this file. */
  static LockSpec all(Whose key) {
    return new LockSpec(key.inode, key.flock, key.owner, 0, Long.MAX_VALUE, 0);
  }
}
