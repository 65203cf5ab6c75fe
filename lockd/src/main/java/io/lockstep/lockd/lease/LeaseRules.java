package io.lockstep.lockd.lease;

import io.lockstep.core.SizeRules;
import io.lockstep.wire.message.LeaseMode;

/**
 * The decisions of the lease table that the reproduction of another system's bug can change.
 * Production uses {@link #PRODUCTION}. Immutable.
 */
public class LeaseRules {
  public static final LeaseRules PRODUCTION = new LeaseRules();

  /** The decisions about sizes (I15). */
  public SizeRules sizes() {
    return SizeRules.PRODUCTION;
  }

  /**
   * Whether a session's own lease conflicts with its new request. An upgrade replaces the shared
   * lease. Any other request has arrived before the release of the old lease, and waits for it.
   */
  public boolean ownConflicts(LeaseMode held, LeaseMode wanted) {
    return held == LeaseMode.EXCLUSIVE || wanted == LeaseMode.SHARED;
  }

  /** Whether a session that already holds a lease on the inode goes to the head of the queue. */
  public boolean overtakes() {
    return false;
  }

  /** Called for every lease that is granted. */
  public void onGranted(long session, long inode, long lease, LeaseMode mode) {}

  /** Whether a lease ends when its holder releases it. */
  public boolean endsByRelease(long session, long inode, long lease) {
    return true;
  }

  /** P4: whether a lease ends when its holder says that it does not know it. */
  public boolean endsIfUnknown() {
    return true;
  }
}
