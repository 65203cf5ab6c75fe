package io.lockstep.lockd.posix;

import io.lockstep.core.Check;
import io.lockstep.core.Pool;
import io.lockstep.core.Shares;
import io.lockstep.core.Times;

/**
 * Times and bounds of a lock table (I10). Immutable.
 *
 * @param graceNs how long a new lockd waits for sessions to report their locks
 * @param waitLifeNs a waiting request that is not repeated for this long is forgotten
 * @param closingNs how long after it closed a descriptor a holder may still be closing its file
 * @param patienceNs how long a non-blocking request waits for holders that may be closing
 * @param locksMax locked ranges of a lone session; others share what it leaves, and more get ENOLCK
 * @param waitersMax the same for waiting requests
 * @param ownerWeight each owner of locks on a file counts as so many further ranges
 */
public record FileLockLimits(
    long graceNs,
    long waitLifeNs,
    long closingNs,
    long patienceNs,
    int locksMax,
    int waitersMax,
    int ownerWeight) {
  private static final long DEFAULT_HEAP_BYTES = 256L << 20;

  /** The first range of an owner takes about 550 bytes, and each further one 80. */
  private static final int OWNER_WEIGHT = 6;

  /** Longer than the patience, because {@code close} may be slow on a busy machine. */
  private static final long CLOSING_NS = 1_000_000_000L;

  /** Together with one tick of lockd, this is the 250 ms that a non-blocking request may take. */
  private static final long PATIENCE_NS = 200_000_000L;

  public FileLockLimits {
    Check.that(graceNs >= 0 && waitLifeNs > 0, "times %d and %d", graceNs, waitLifeNs);
    Check.that(closingNs >= 0 && patienceNs >= 0, "closing %d and %d", closingNs, patienceNs);
    Check.that(locksMax > 0 && waitersMax > 0, "bounds");
  }

  /** The production limits of a master with the default heap. */
  public static FileLockLimits of(Times times) {
    return of(times, DEFAULT_HEAP_BYTES);
  }

  /** The production limits, derived from these times and the master's heap. */
  public static FileLockLimits of(Times times, long heapBytes) {
    return new FileLockLimits(
        times.graceNs(),
        times.operationNs(),
        CLOSING_NS,
        PATIENCE_NS,
        ofLoneSession(Pool.LOCKD_LOCKS, heapBytes),
        ofLoneSession(Pool.LOCKD_LOCK_WAITS, heapBytes),
        OWNER_WEIGHT);
  }

  private static int ofLoneSession(Pool pool, long heapBytes) {
    return (int) Math.min(Integer.MAX_VALUE, Shares.ofLoneParty(pool.capacity(heapBytes)));
  }

  /** What so many ranges of one owner on one file count. */
  long weight(int ranges) {
    return ranges == 0 ? 0 : ranges + ownerWeight;
  }
}
