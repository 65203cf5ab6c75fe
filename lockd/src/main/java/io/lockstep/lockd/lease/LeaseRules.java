package io.lockstep.lockd.lease;

import io.lockstep.core.SizeRules;
import io.lockstep.wire.message.LeaseMode;
import java.util.Collection;

/**
 * The decisions of the lease table that implement protocol rules. They are separate from the
 * bookkeeping so that a test can change one and show what fails without it. Production uses {@link
 * #PRODUCTION}. The public methods are for reproducing bugs of other systems. Immutable.
 */
public class LeaseRules {
  public static final LeaseRules PRODUCTION = new LeaseRules();

  /** The decisions about sizes (I15). */
  public SizeRules sizes() {
    return SizeRules.PRODUCTION;
  }

  /** P1: whether the members may differ after this end of a lease, and must be settled. */
  boolean mustSettle(LeaseMode mode, boolean clean, long set) {
    return mode == LeaseMode.EXCLUSIVE && !clean && set != 0;
  }

  /** P1: whether a free file must be settled, because an earlier term may have left it unequal. */
  boolean mustSettleFirst(long set, Collection<Long> unswept) {
    return unswept.contains(set);
  }

  /** P1: whether a file that the master has found dirty is withheld. */
  boolean holdsBackUnsettled() {
    return true;
  }

  /** P4: whether this lease id, or a higher one, has already ended. */
  boolean isEnded(long lease, long lastEnded) {
    return lease <= lastEnded;
  }

  /** P5: whether new leases may be granted in this phase. */
  boolean mayGrant(TermPhase phase) {
    return phase == TermPhase.SERVING;
  }

  /** P5: whether requests of a session that has ended are refused. */
  boolean refusesEndedSessions() {
    return true;
  }

  /** I1: whether a held lease conflicts with a request. */
  boolean conflicts(Lease held, Waiter waiter) {
    if (held.session == waiter.session) {
      return ownConflicts(held.mode, waiter.mode);
    }
    return held.mode == LeaseMode.EXCLUSIVE || waiter.mode == LeaseMode.EXCLUSIVE;
  }

  /**
   * Whether a session's own lease conflicts with its new request. An upgrade replaces the shared
   * lease. Any other request has arrived before the release of the old lease, and waits for it.
   */
  public boolean ownConflicts(LeaseMode held, LeaseMode wanted) {
    return held == LeaseMode.EXCLUSIVE || wanted == LeaseMode.SHARED;
  }

  /** Whether a grant waits until former holders have confirmed that they were cleared by force. */
  boolean waitsForCleared() {
    return true;
  }

  /** Whether a session that already holds a lease on the inode goes to the head of the queue. */
  public boolean overtakes() {
    return false;
  }

  /** Whether new leases to write wait while their set is frozen. */
  boolean holdsBackWriters() {
    return true;
  }

  /** Whether a set counts as frozen only when its files are settled. */
  boolean freezeAwaitsSettling() {
    return true;
  }

  /** Whether the bytes of a file are kept for a snapshot before a session may write it. */
  boolean keepsFirst() {
    return true;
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
