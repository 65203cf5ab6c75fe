package io.lockstep.lockd.posix;

import io.lockstep.core.ErrorCode;

/**
 * An action that the owner of a {@link FileLockTable} must carry out after a transition, in the
 * order of the list. Each message may get lost: when an operation is repeated, its answer is sent
 * again. Immutable.
 */
public sealed interface FileLockEffect {
  /**
   * Answers the current request. A transition answers no other one.
   *
   * @param waiting the lock is not granted yet: {@link Tell} follows, or the answer to a repeat
   */
  record Answer(long session, long operation, ErrorCode code, boolean waiting)
      implements FileLockEffect {}

  /**
   * Asks the session to return a delegation.
   *
   * @param contended whether a request waits for that
   */
  record Recall(long session, long inode, long id, boolean contended) implements FileLockEffect {}

  /** Tells the session that the wait of this operation is over. */
  record Tell(long session, long operation, ErrorCode code) implements FileLockEffect {}

  /**
   * Tells the session that the locks of this owner on this file were taken by force.
   *
   * @param position in the order of {@link FileLockTable#position}
   */
  record TellLost(long session, long inode, boolean flock, long owner, long position)
      implements FileLockEffect {}
}
