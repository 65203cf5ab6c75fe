package io.lockstep.lockd.posix;

import io.lockstep.core.LockedRanges;

/**
 * A session's request to lock or unlock a range of a file. Immutable.
 *
 * @param operation id chosen by the client; it rises within the session
 * @param answeredBelow the client has received the answers to all operations below this one
 * @param flock true for flock(2), false for fcntl(2); the two kinds never conflict with each other
 * @param owner within the session: a process, or for flock an open file
 * @param end first byte after the range; Long.MAX_VALUE = to the end of the file, however long
 * @param kind what to do
 * @param blocking whether to wait until the range can be locked
 * @param pid for F_GETLK
 * @param circleNs how long it may wait in a circle of owners before that counts as a deadlock
 */
public record LockRequest(
    long session,
    long operation,
    long answeredBelow,
    long inode,
    boolean flock,
    long owner,
    long start,
    long end,
    Kind kind,
    boolean blocking,
    int pid,
    long circleNs) {
  /** What to do with the range. */
  public enum Kind {
    /** Lock it for reading, shared with other readers. */
    READ,
    /** Lock it for writing, exclusively. */
    WRITE,
    /** Unlock it. */
    UNLOCK,
    /** The owner closes the file: free all its locks there and end its waits. */
    DROP
  }

  boolean isLock() {
    return kind == Kind.READ || kind == Kind.WRITE;
  }

  boolean writes() {
    return kind == Kind.WRITE;
  }

  Place place() {
    return new Place(inode, flock);
  }

  Holder holder() {
    return new Holder(session, flock, owner);
  }

  LockedRanges.Piece piece() {
    return new LockedRanges.Piece(start, end, writes(), pid);
  }

  /** A file and one of the two kinds of locks. Only locks of the same place can conflict. */
  record Place(long inode, boolean flock) {}

  /** The owner of locks. Locks of the same holder never conflict with each other. */
  record Holder(long session, boolean flock, long owner) {}
}
