package io.lockstep.fs.behind;

/**
 * The decisions about changes written behind that tests replace, to show what goes wrong without
 * them. Production always uses {@link #PRODUCTION}. Immutable.
 */
public class BehindRules {
  public static final BehindRules PRODUCTION = new BehindRules();

  protected BehindRules() {}

  /** Whether a request of this mount waits until the master has the earlier changes. */
  protected boolean requestsWait() {
    return true;
  }

  /** Whether a delegation is given back only when the new files before it have their leases. */
  protected boolean givesBackAfterLeases() {
    return true;
  }

  /** Whether a grant is used although its recall has overtaken it. */
  protected boolean takesRecalledGrant() {
    return false;
  }

  /** Whether programs hear of lost changes. */
  protected boolean reportsLoss() {
    return true;
  }
}
