package io.lockstep.lockd.lease;

import io.lockstep.core.Token;
import io.lockstep.wire.message.LeaseMode;

/** A lease that an earlier lockd granted and that the session still holds. Immutable. */
public record ReclaimedLease(long inode, long lease, LeaseMode mode, Token token, long set) {
  LeaseRequest asRequest(long session) {
    return new LeaseRequest(session, inode, lease, mode, set, 0);
  }
}
