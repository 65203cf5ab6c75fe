package io.lockstep.metadata.catalogue;

/**
 * What the log does about delegations (P18). The decisions are separate so that a test can change
 * one. Production uses {@link #PRODUCTION}. Immutable.
 */
class DelegationRules {
  static final DelegationRules PRODUCTION = new DelegationRules();

  /** Whether a change waits until other sessions have given its directories back. */
  boolean recallsFirst() {
    return true;
  }

  /** Whether a refused change ends its batch. */
  boolean stopsAtARefusal() {
    return true;
  }
}
