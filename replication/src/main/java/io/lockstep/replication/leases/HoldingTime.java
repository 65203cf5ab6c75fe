package io.lockstep.replication.leases;

import io.lockstep.replication.eagerlock.Mode;
import java.util.concurrent.TimeUnit;

/**
 * Decides how long a mount keeps a file that other mounts want, too (P42). Without that, busy
 * programs would move the lease for each call.
 *
 * <p>A lease is <em>busy</em> if the mount has asked for it soon after it had to give up the last
 * one. Its recall waits for the holding time. That does not include the first transfer of bytes,
 * which pays for the dirty mark, and might use up all the time on a slow link.
 *
 * <p>Confined to the replication agent.
 */
final class HoldingTime {
  private static final long SOON_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Before a program needs the lease, its lookup and open may wait for the holder this often. */
  private static final int WAITS_BEFORE_ASKING = 8;

  private static final long HOLD_MAX_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long FIRST_TRANSFER_MAX_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** A longer wait suggests many mounts in the queue, so each takes a shorter turn. */
  private static final long LONG_WAIT_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final long QUIET_MIN_NS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final int SKIPS_MAX = 16;

  /** The longest run of skips lasts at least this long: 16 turns may take less than one hold. */
  private static final long SKIP_NS = TimeUnit.SECONDS.toNanos(1);

  private enum FirstTransfer {
    /** No bytes were sent or asked for under this lease. */
    AHEAD,
    /** {@link #transferNs} is the time of its start. */
    RUNNING,
    /** {@link #transferNs} is its duration. */
    DONE
  }

  /** A lease that is asked for before this time is busy. */
  private long soonUntilNs;

  /** How many of the next leases are not busy, because holding has been of no use. */
  private int skips;

  private int nextSkips = 1;

  /** For the same reason, no lease that is asked for before this time is busy. */
  private long skipUntilNs;

  /** The busy lease; 0 = none. */
  private long lease;

  private Mode mode = Mode.SHARED;
  private long askedNs;
  private long waitedNs;
  private FirstTransfer transfer = FirstTransfer.AHEAD;
  private long transferNs;

  HoldingTime(long nowNs) {
    soonUntilNs = nowNs;
    skipUntilNs = nowNs;
  }

  /** Decides before the grant, because the recall may overtake it. */
  void onAsked(long asked, Mode askedMode, long nowNs) {
    boolean soon = soonUntilNs - nowNs > 0;
    lease = soon && skips == 0 && nowNs - skipUntilNs >= 0 ? asked : 0;
    skips = Math.max(0, skips - 1);
    mode = askedMode;
    askedNs = nowNs;
  }

  void onGranted(long nowNs) {
    waitedNs = nowNs - askedNs;
    transfer = FirstTransfer.AHEAD;
  }

  void onTransferBegins(long nowNs) {
    if (transfer == FirstTransfer.AHEAD) {
      transfer = FirstTransfer.RUNNING;
      transferNs = nowNs;
    }
  }

  void onTransferEnds(long nowNs) {
    if (transfer == FirstTransfer.RUNNING) {
      transfer = FirstTransfer.DONE;
      transferNs = nowNs - transferNs;
    }
  }

  /** The mount has released a lease that another session wanted. */
  void onGivenUp(long nowNs) {
    soonUntilNs = nowNs + SOON_NS + WAITS_BEFORE_ASKING * Math.min(waitedNs, HOLD_MAX_NS);
  }

  /** Programs that wait for each other gain nothing from holding, so it is tried ever less. */
  void onHeld(boolean servedCalls, long nowNs) {
    skips = servedCalls ? 0 : nextSkips;
    skipUntilNs = skips == SKIPS_MAX ? nowNs + SKIP_NS : nowNs;
    nextSkips = servedCalls ? 1 : Math.min(2 * nextSkips, SKIPS_MAX);
  }

  void end() {
    lease = 0;
  }

  boolean isBusy(long id) {
    return id != 0 && id == lease;
  }

  /**
   * How much longer the granted lease stays, unless it is used meanwhile; not positive = no longer.
   * Only a writer's hold ends at a pause, since the mount does not see reads of the kernel's pages.
   */
  long leftNs(long usedNs, long nowNs) {
    long firstNs = Math.min(firstTransferNs(nowNs), FIRST_TRANSFER_MAX_NS);
    long limitNs = HOLD_MAX_NS * LONG_WAIT_NS / Math.max(waitedNs, LONG_WAIT_NS);
    long holdNs = Math.min(QUIET_MIN_NS + 2 * waitedNs, limitNs);
    long leftNs = askedNs + waitedNs + firstNs + holdNs - nowNs;
    long quietNs = Math.max(QUIET_MIN_NS, 2 * firstNs);
    return mode == Mode.SHARED ? leftNs : Math.min(leftNs, usedNs + quietNs - nowNs);
  }

  private long firstTransferNs(long nowNs) {
    return switch (transfer) {
      case AHEAD -> 0;
      case RUNNING -> nowNs - transferNs;
      case DONE -> transferNs;
    };
  }
}
