package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import io.lockstep.core.Pool;
import io.lockstep.core.Times;

/**
 * Times and bounds of a lease table (I10). Immutable.
 *
 * @param graceNs how long a new lockd waits for sessions to report their leases
 * @param recallPauseNs first pause between two messages of the same recall or query; doubles
 * @param recallPauseMaxNs longest pause between two such messages
 * @param recallLimitNs a holder that does not release a recalled lease for this long loses its
 *     session
 * @param settlePauseNs first pause before a failed settle or sweep is tried again; doubles
 * @param settlePauseMaxNs longest such pause
 * @param endedKeptNs how long ids of ended leases are remembered (P4): longer than a message can be
 *     delayed
 * @param endedMax how many ended ids are remembered; the oldest are forgotten first
 * @param waitersPerInodeMax requests that may wait for one inode; more get BUSY
 * @param waitersMax requests that may wait in all queues; more get BUSY
 * @param leasesMax files that may be leased, if each has one holder; more requests get BUSY
 * @param condemnedMax condemned inodes that are remembered, until the master's log has them as
 *     collected
 */
public record LeaseLimits(
    long graceNs,
    long recallPauseNs,
    long recallPauseMaxNs,
    long recallLimitNs,
    long settlePauseNs,
    long settlePauseMaxNs,
    long endedKeptNs,
    int endedMax,
    int waitersPerInodeMax,
    int waitersMax,
    int leasesMax,
    int condemnedMax) {
  static final long DEFAULT_HEAP_BYTES = 256L << 20;

  public LeaseLimits {
    Check.that(graceNs >= 0, "grace of %d ns", graceNs);
    Check.that(0 < recallPauseNs && recallPauseNs <= recallPauseMaxNs, "recall pauses");
    Check.that(0 < settlePauseNs && settlePauseNs <= settlePauseMaxNs, "settle pauses");
    Check.that(waitersPerInodeMax > 0 && waitersMax > 0 && leasesMax > 0, "bounds");
  }

  /** The production limits of a master with the default heap. */
  public static LeaseLimits of(Times times) {
    return of(times, DEFAULT_HEAP_BYTES);
  }

  /** The production limits, derived from these times and the master's heap. */
  public static LeaseLimits of(Times times, long heapBytes) {
    return new LeaseLimits(
        times.graceNs(),
        ms(100),
        ms(1_000),
        2 * times.operationNs(),
        ms(100),
        ms(1_000),
        2 * times.operationNs(),
        capacity(Pool.ENDED_LEASES, heapBytes),
        4_096,
        capacity(Pool.LEASE_WAITERS, heapBytes),
        capacity(Pool.FILE_LEASES, heapBytes),
        65_536);
  }

  /** The heap that these leases take, counted in files with one holder. */
  public static long inFiles(long files, long leases) {
    return (2 * files + leases) / 3;
  }

  static int capacity(Pool pool, long heapBytes) {
    return (int) Math.min(Integer.MAX_VALUE, pool.capacity(heapBytes));
  }

  public LeaseLimits withRecallLimitNs(long limitNs) {
    return new LeaseLimits(
        graceNs,
        recallPauseNs,
        recallPauseMaxNs,
        limitNs,
        settlePauseNs,
        settlePauseMaxNs,
        endedKeptNs,
        endedMax,
        waitersPerInodeMax,
        waitersMax,
        leasesMax,
        condemnedMax);
  }

  private static long ms(long count) {
    return count * 1_000_000;
  }
}
