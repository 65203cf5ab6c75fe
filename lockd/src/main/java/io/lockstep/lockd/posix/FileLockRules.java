package io.lockstep.lockd.posix;

import io.lockstep.core.LockedRanges;

/**
 * The decisions of the lock table that are easy to get wrong. They are separate from the
 * bookkeeping so that a test can change one and show what fails without it. Production uses {@link
 * #PRODUCTION}. Immutable.
 */
class FileLockRules {
  static final FileLockRules PRODUCTION = new FileLockRules();

  /** Whether these locks of two owners conflict if they share a byte. */
  boolean conflicts(boolean oneWrites, boolean otherWrites) {
    return oneWrites || otherWrites;
  }

  /** An empty set of ranges. A change of some bytes leaves the locks on all others. */
  LockedRanges noRanges() {
    return new LockedRanges();
  }

  /** Whether a cancelled wait leaves the queue. */
  boolean cancelRemovesWaiter() {
    return true;
  }

  /** Whether an answered operation is never executed again. */
  boolean isOnce() {
    return true;
  }

  /** Whether a wait that would close a deadlock is refused. */
  boolean refusesCircles() {
    return true;
  }

  /** Whether the locks of a session are freed when it ends. */
  boolean endTakesLocks() {
    return true;
  }

  /** Whether a non-blocking request waits for a holder that may have closed its file. */
  boolean waitsForClosing() {
    return true;
  }

  /** Whether such a request fails as soon as a holder that is not closing is in its way. */
  boolean refusesAtOnce() {
    return true;
  }

  /** P17: whether the locks of a replaced session stay until its successor has reported. */
  boolean keepsLocksForSuccessor() {
    return true;
  }

  /** P17: whether those that the successor has not reported are freed then. */
  boolean freesUnreportedLocks() {
    return true;
  }

  /** P5: whether new locks wait until all sessions have reported theirs. */
  boolean waitsForGrace() {
    return true;
  }
}
