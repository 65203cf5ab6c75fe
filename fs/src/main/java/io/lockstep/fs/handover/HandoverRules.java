package io.lockstep.fs.handover;

/**
 * The decisions of a successor (P17). They are separate so that a test can change one and show what
 * fails without it. Production uses {@link #PRODUCTION}. Immutable.
 */
class HandoverRules {
  static final HandoverRules PRODUCTION = new HandoverRules();

  /** Step 1: whether the successor waits until its predecessor cannot run any more. */
  boolean waitsForPredecessor() {
    return true;
  }

  /** Step 2: whether a noted request is served, given whether the kernel still waits for it. */
  boolean servesAgain(boolean awaited) {
    return awaited;
  }

  /** Step 3: whether the kernel's pages of open files are dropped. */
  boolean dropsPages() {
    return true;
  }

  /** Step 3: whether pages that waiting requests have locked are left out. */
  boolean sparesWaitingPages() {
    return true;
  }

  /** Step 6: whether a change gets the noted sequence, given whether it is the noted change. */
  boolean keepsSequence(boolean sameChange) {
    return sameChange;
  }

  /** Step 6: whether an append has begun, given whether its bytes are at the noted offset. */
  boolean hasAppended(boolean bytesMatch) {
    return bytesMatch;
  }
}
