package io.lockstep.lockd.lease;

import io.lockstep.core.RetryPause;
import io.lockstep.core.Token;
import io.lockstep.wire.message.LeaseMode;

/** A granted lease, and whether it is being recalled. Confined to the agent of its table. */
final class Lease {
  final long session;
  final long id;
  final LeaseMode mode;

  /** The token of an exclusive lease; {@link Token#NONE} for a shared one. */
  final Token token;

  final long set;
  final long grantedNs;

  /** The members may differ, whatever the holder does: the lease is recalled, and ends unclean. */
  boolean tainted;

  private long epoch;
  private LeaseMode wanted;
  private long recalledNs;
  private RetryPause repeat;

  Lease(Waiter waiter, Token token, long grantedNs) {
    this.session = waiter.session;
    this.id = waiter.lease;
    this.mode = waiter.mode;
    this.set = waiter.set;
    this.token = token;
    this.grantedNs = grantedNs;
  }

  /** See {@link LeaseTable#stampGrant}. */
  long stamp(long present) {
    epoch = tainted ? epoch : present;
    return epoch;
  }

  /** The mode that another request waits for, or null if this lease is not being recalled. */
  LeaseMode wanted() {
    return wanted;
  }

  /** When the recall began. Valid only if {@link #wanted} is not null. */
  long recalledNs() {
    return recalledNs;
  }

  void recall(LeaseMode mode, LeaseLimits limits, long nowNs) {
    if (wanted == null) {
      recalledNs = nowNs;
    }
    wanted = mode;
    repeat = RetryPause.begun(limits.recallPauseNs(), limits.recallPauseMaxNs(), nowNs);
  }

  /** Ends the recall: no request waits for this lease any more. */
  void forgetRecall() {
    wanted = null;
    repeat = null;
  }

  boolean isRecallDue(long nowNs) {
    return wanted != null && repeat.tryRepeat(nowNs);
  }

  @Override
  public String toString() {
    return mode + " lease " + id + " of session " + session;
  }
}
