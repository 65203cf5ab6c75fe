package io.lockstep.replication.suspension;

/**
 * What a {@link Suspension} may ask about its mount during an event. No answer changes anything.
 */
public interface LeaseFacts {
  /** Whether the session was renewed in time (P13). */
  boolean isSessionValid();

  boolean hasSessionEnded();

  /** The last term of lockd that has got a report of this mount's leases. */
  long reportedTerm();

  /** Whether this is a segment, and the lease of its file is suspended. */
  boolean isFileSuspended();

  /** Whether any work still needs the lease. */
  boolean isNeeded();

  /** Whether the loss of the lease would fail a call, or lose what a call has brought. */
  boolean hasWork();

  /** Whether the work was accepted without any lease, and other mounts could use the file since. */
  boolean isWorkLate();

  boolean isSegment();

  /** Whether the members have answered, and a segment's file has its lease. */
  boolean isReadyToAsk();

  /** Whether the mount has the configuration of the replica set at this epoch. */
  boolean knows(long epoch);

  /** Whether the replica set may have lost unsynced writes since this epoch (P3). */
  boolean mayHaveLostSince(long epoch);
}
