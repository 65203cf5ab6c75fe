package io.lockstep.fs.locks;

import java.util.concurrent.TimeUnit;

/**
 * The decisions of a mount about delegated file locks (P21). Tests change one, and show what fails
 * without it. Immutable.
 */
public class LockDelegationRules {
  public static final LockDelegationRules PRODUCTION = new LockDelegationRules();

  protected LockDelegationRules() {}

  /** How many operations on a file go to lockd until one of them asks for the delegation. */
  protected int operationsToAsk() {
    return 16;
  }

  /** How long the mount does not ask for a file on which programs have met. */
  protected long pauseNs() {
    return TimeUnit.SECONDS.toNanos(10);
  }

  /** Whether a lock goes to lockd if it conflicts with one of this mount. */
  protected boolean checksConflicts() {
    return true;
  }

  /** Whether a recall voids a grant that it has overtaken. */
  protected boolean recallVoidsGrant() {
    return true;
  }

  /** Whether a delegation is used only if no other operation on the file was under way. */
  protected boolean asksAlone() {
    return true;
  }

  /** Whether delegations end with the term of their lockd. */
  protected boolean endsWithTerm() {
    return true;
  }
}
