package io.lockstep.replication.eagerlock;

import io.lockstep.core.Range;

/**
 * The decisions of the eager lock that a test or the reproduction of a bug can change, to show what
 * each of them is for. Production uses the methods as they are here. Immutable.
 */
public interface EagerLockRules {
  EagerLockRules PRODUCTION = new EagerLockRules() {};

  /** What a rule may do, within the current transition, to a held lease that has no owner. */
  interface Parked {
    void cancelTimer();

    /** Begins to release the lease, and cancels the timer. */
    void release(String reason);
  }

  /**
   * A descriptor was flushed while the lease was parked. Does nothing: the lease and its timer do
   * not depend on flushes.
   */
  default void onFlushOfParked(Parked parked) {}

  /**
   * Whether an operation that finds a parked lease becomes its owner. If not, it asks for another
   * lease. Always true: that a lease has no owner is a state, and is not derived from the timer.
   */
  default boolean joinsParked(boolean timerArmed) {
    return true;
  }

  /** Whether an operation that needs {@code mode} may run under a lease of mode {@code held}. */
  default boolean covers(Mode held, Mode mode) {
    return held.covers(mode);
  }

  /** Whether {@code arrived} must wait until {@code earlier} is done. */
  default boolean waitsFor(Range arrived, Range earlier) {
    return arrived.overlaps(earlier);
  }

  /**
   * Whether an upgrade whose answer never came counts as held until it is released. If lockd
   * granted it, it has replaced the shared lease, under which readers still run.
   */
  default boolean knowsDoubtful() {
    return true;
  }

  /**
   * Whether a shared lease is lost when lockd has ended its upgrade, which may have replaced it.
   */
  default boolean losesWithUpgrade() {
    return true;
  }

  /** The epoch for operations that start from now on, including those that already wait. */
  default long adoptedEpoch(long known, long told) {
    return Math.max(known, told);
  }
}
