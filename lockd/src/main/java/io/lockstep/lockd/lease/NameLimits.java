package io.lockstep.lockd.lease;

import io.lockstep.core.Pool;
import io.lockstep.core.Times;

/**
 * Times and bounds of directory leases (I10). Immutable.
 *
 * @param graceNs how long after a start sessions may still hold leases of an earlier term
 * @param coolNs how long a recalled directory is not leased again: otherwise two sessions that
 *     change and read it in turn would recall each other each time
 * @param recallPauseNs first pause between two messages of the same recall; doubles
 * @param recallPauseMaxNs longest such pause
 * @param recallLimitNs a holder that does not release a recalled lease for this long loses its
 *     session
 * @param leasesMax directories that may be leased, if each has one holder; further ones are refused
 * @param waitersMax changes that may wait; more get BUSY
 * @param endedMax how many ended sessions are remembered
 */
public record NameLimits(
    long graceNs,
    long coolNs,
    long recallPauseNs,
    long recallPauseMaxNs,
    long recallLimitNs,
    int leasesMax,
    int waitersMax,
    int endedMax) {

  /** The production limits of a master with the default heap. */
  public static NameLimits of(Times times) {
    return forHeap(times, LeaseLimits.DEFAULT_HEAP_BYTES);
  }

  /** The production limits, derived from these times and the master's heap. */
  public static NameLimits forHeap(Times times, long heapBytes) {
    return new NameLimits(
        times.graceNs(),
        ms(50),
        ms(100),
        ms(1_000),
        times.leaseLifeNs(),
        LeaseLimits.capacity(Pool.DIRECTORY_LEASES, heapBytes),
        LeaseLimits.capacity(Pool.WAITING_CHANGES, heapBytes),
        16_384);
  }

  private static long ms(long count) {
    return count * 1_000_000;
  }
}
