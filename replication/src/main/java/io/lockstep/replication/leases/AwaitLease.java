package io.lockstep.replication.leases;

import io.lockstep.core.Range;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;

/** Ends as soon as the mount has any lease of the file. Confined to the replication agent. */
public final class AwaitLease extends LockOp<Void> {
  private final FileLease lease;

  public AwaitLease(FileLease lease, long deadlineNs) {
    super(Kind.READ, Range.NONE, deadlineNs);
    this.lease = lease;
  }

  @Override
  public void start(LockEffect.Start start) {
    result.complete(null);
    lease.finish(this, Result.OK);
  }

  @Override
  boolean mayPrecedeWrite() {
    return false;
  }
}
