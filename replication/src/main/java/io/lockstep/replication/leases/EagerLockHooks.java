package io.lockstep.replication.leases;

import io.lockstep.core.Outcome;
import io.lockstep.core.Pool;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.EagerLockRules;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.pages.CoherenceRules;
import java.util.List;
import java.util.function.Function;

/**
 * Lets a reproduction or a test watch the eager locks of a mount and change their decisions.
 * Production uses the methods as they are here. Any thread may call it.
 */
public interface EagerLockHooks {
  EagerLockHooks PRODUCTION = new EagerLockHooks() {};

  /** Sends events to the lock of one file. */
  interface Events {
    /** Returns when the agent has executed the event and its effects. */
    void run(Function<EagerLock, List<LockEffect>> event) throws Outcome;
  }

  default EagerLockRules rules() {
    return EagerLockRules.PRODUCTION;
  }

  default CoherenceRules coherence() {
    return CoherenceRules.PRODUCTION;
  }

  /** Smaller writes are not relayed (P44): they cost more in latency than in bytes. */
  default int stagedBytesMin() {
    return 256 << 10;
  }

  /** How many files may have a lease or work before idle ones make room. */
  default long activeFilesMax() {
    return Pool.ACTIVE_FILES.capacity();
  }

  /** Called on the agent after each event. A broken invariant stops the process (I11). */
  default void afterEvent(long inode, EagerLock lock) {
    lock.checkInvariant();
  }

  /**
   * On the caller's thread, after the members have received what a descriptor wrote, and before its
   * flush returns. Does nothing: dirty marks are cleared on a schedule.
   */
  default void onFlush(long inode, Events events) throws Outcome {}
}
