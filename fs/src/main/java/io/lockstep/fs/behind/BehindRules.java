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

  /** Whether a lookup waits for the changes of its name. */
  protected boolean lookupWaitsForItsName() {
    return true;
  }

  /** Whether a lookup is repeated if it has overtaken a change of the inode that it found. */
  protected boolean repeatsOutdatedLookup() {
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

  /** Whether a change is answered while another change of its inodes is at the master. */
  protected boolean answersBesideARequest() {
    return false;
  }

  /** Whether rmdir needs the delegation of the removed directory, beside that of its parent. */
  protected boolean holdsWhatItRemoves() {
    return true;
  }

  /** Whether a change waits for the master, because a program may commit with it. */
  protected boolean mayBeCommit(boolean followsSync, boolean ofSyncedInode) {
    return followsSync || ofSyncedInode;
  }

  /** Whether programs hear of lost changes. */
  protected boolean reportsLoss() {
    return true;
  }
}
