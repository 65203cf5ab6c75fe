package io.lockstep.lockd.lease;

/**
 * The decisions about directory leases that implement P14. They are separate from the bookkeeping
 * so that a test can change one and show what fails without it. Production uses {@link
 * #PRODUCTION}. Immutable.
 */
class NameRules {
  static final NameRules PRODUCTION = new NameRules();

  /** Whether a change is answered only after other sessions have released their leases. */
  boolean waitsForRecall() {
    return true;
  }

  /** Whether a change waits until sessions of an earlier term have reported their leases. */
  boolean waitsForFormerTerm() {
    return true;
  }

  /** Whether a change also waits for the notices of earlier changes, on which it may build. */
  boolean waitsForEarlierNotices() {
    return true;
  }
}
