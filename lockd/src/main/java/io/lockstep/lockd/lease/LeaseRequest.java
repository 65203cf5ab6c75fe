package io.lockstep.lockd.lease;

import io.lockstep.wire.message.LeaseMode;

/**
 * A request for a lease. {@code set} is 0 for an inode without objects. Immutable.
 *
 * @param segment whether the inode is a segment of a large file
 */
public record LeaseRequest(
    long session,
    long inode,
    long lease,
    LeaseMode mode,
    long set,
    long deadlineNs,
    boolean segment) {
  public LeaseRequest(
      long session, long inode, long lease, LeaseMode mode, long set, long deadlineNs) {
    this(session, inode, lease, mode, set, deadlineNs, false);
  }
}
