package io.lockstep.replication.members;

import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * The reads of this mount at one storage daemon, and what they may queue behind. Guarded by its own
 * monitor.
 */
final class ReadLoad {
  /** More reads than one stream has under way. */
  private static final int STREAM_READS_MAX = 8;

  /** A daemon that answers none of its reads for so long is slow. */
  private static final long SLOW_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private static final long AVOIDED_NS = TimeUnit.SECONDS.toNanos(10);

  /** A short pause of a near daemon must not send a stream over the network for long. */
  private static final int AVOIDED_SILENCES = 4;

  static final int IDLE_MAX = 1024;

  private final Transfers transfers = new Transfers();
  private final LaneTable lanes = new LaneTable();
  private int outstanding;
  private long silentSinceNs;
  private long avoidedUntilNs;

  ReadLoad(long nowNs) {
    this.avoidedUntilNs = nowNs;
  }

  /** The load at an address. A full table first forgets the daemons that are idle, or have left. */
  static ReadLoad at(Map<String, ReadLoad> table, String address, long nowNs) {
    if (table.size() >= IDLE_MAX && !table.containsKey(address)) {
      table.values().removeIf(load -> load.isIdle(nowNs));
    }
    return table.computeIfAbsent(address, _ -> new ReadLoad(nowNs));
  }

  LaneTable lanes() {
    return lanes;
  }

  Transfers transfers() {
    return transfers;
  }

  synchronized void onSent(long nowNs) {
    if (outstanding++ == 0) {
      silentSinceNs = nowNs;
    }
  }

  /**
   * @param near whether the daemon runs on this machine
   */
  synchronized void onEnded(long nowNs, boolean near) {
    if (isSlow(nowNs)) {
      long avoidedNs = near ? AVOIDED_SILENCES * (nowNs - silentSinceNs) : AVOIDED_NS;
      avoidedUntilNs = nowNs + Math.min(AVOIDED_NS, avoidedNs);
    }
    outstanding--;
    silentSinceNs = nowNs;
  }

  synchronized int outstanding() {
    return outstanding;
  }

  /** Whether a stream may stay here, though another daemon has fewer reads. */
  synchronized boolean keepsUp(long nowNs) {
    return outstanding < STREAM_READS_MAX && !isSlow(nowNs) && nowNs - avoidedUntilNs >= 0;
  }

  /** Whether a new instance would give the same answers. */
  private synchronized boolean isIdle(long nowNs) {
    return outstanding == 0 && transfers.outstanding() == 0 && lanes.isIdle() && keepsUp(nowNs);
  }

  private boolean isSlow(long nowNs) {
    return outstanding > 0 && nowNs - silentSinceNs > SLOW_NS;
  }
}
