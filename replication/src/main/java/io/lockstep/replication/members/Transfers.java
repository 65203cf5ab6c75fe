package io.lockstep.replication.members;

import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The large reads and writes on this mount's connection to one storage daemon. On a slow link,
 * later calls queue behind them. That wait is no fault of the daemon, and asking again would only
 * lengthen the queue. Guarded by its own monitor.
 */
final class Transfers {
  static final int BYTES_MIN = 128 << 10;

  /** What one request may take if three members share a link of about 15 Mbit/s. */
  static final long TURN_NS = TimeUnit.SECONDS.toNanos(2);

  private static final long STANDSTILL_MAX_NS = TimeUnit.SECONDS.toNanos(10);

  /** A daemon may answer calls in another order if they were sent so close together. */
  private static final long REORDERED_NS = TimeUnit.SECONDS.toNanos(1);

  private record Done(long sentNs, long answeredNs) {}

  private int outstanding;
  private @Nullable Done last;

  synchronized void onSent() {
    outstanding++;
  }

  synchronized void onEnded(boolean succeeded, long sentNs, long nowNs) {
    outstanding--;
    if (succeeded) {
      last = new Done(sentNs, nowNs);
    }
  }

  synchronized int outstanding() {
    return outstanding;
  }

  /** TCP shares a full link unevenly, so a long queue may stand still for more than one turn. */
  synchronized boolean isQueued(long sentNs, long nowNs) {
    long tookNs = last == null ? 0 : last.answeredNs - last.sentNs;
    long patienceNs = Math.min(TURN_NS + 2 * tookNs, STANDSTILL_MAX_NS);
    return outstanding > 0 && sinceProgressNs(sentNs, nowNs).orElse(nowNs - sentNs) < patienceNs;
  }

  /** The time since a call that was sent then last moved up in the queue; empty if it has not. */
  synchronized OptionalLong sinceProgressNs(long sentNs, long nowNs) {
    boolean wasAhead =
        last != null && last.sentNs - sentNs < REORDERED_NS && last.answeredNs - sentNs > 0;
    return wasAhead ? OptionalLong.of(nowNs - last.answeredNs) : OptionalLong.empty();
  }
}
