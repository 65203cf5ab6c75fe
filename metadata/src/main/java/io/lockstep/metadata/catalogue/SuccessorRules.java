package io.lockstep.metadata.catalogue;

/**
 * What happens when the session of a mount is replaced (P17). The decisions are separate so that a
 * test can change one. Production uses {@link #PRODUCTION}. Immutable.
 */
class SuccessorRules {
  static final SuccessorRules PRODUCTION = new SuccessorRules();

  /** Whether the same entry of the log ends the former session. */
  boolean endsPredecessor() {
    return true;
  }

  /** Whether the new session gets the answers of the former one. */
  boolean getsAnswers() {
    return true;
  }
}
