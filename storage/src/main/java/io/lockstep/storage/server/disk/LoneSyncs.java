package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Lets a disk agent that has only one caller run that caller's small syncs itself. This saves two
 * wake-ups of threads, which cost as much as a flush of a fast disk.
 *
 * <p>All objects of the agent wait meanwhile. So it is done only while syncs are fast, and only
 * rarely once other work has had to wait.
 *
 * <p>Confined to its disk agent, but for {@link #onSynced}.
 */
final class LoneSyncs {
  static final long BYTES_MAX = 64 << 10;
  static final long SLOW_NS = TimeUnit.MILLISECONDS.toNanos(2);

  /** Other work waits for at most one part in so many of the time. */
  static final int PAUSE_FACTOR = 100;

  private final Agent agent;
  private final BooleanSupplier othersWait;
  private volatile boolean fast;
  private long pausedUntilNs;

  /**
   * @param othersWait whether the agent has more to do than to finish the sync that it has run
   */
  LoneSyncs(Agent agent, BooleanSupplier othersWait) {
    this.agent = agent;
    this.othersWait = othersWait;
    this.pausedUntilNs = agent.clock().nowNs();
  }

  /** Learns how fast the disk is. Called after each sync, on the thread that ran it. */
  void onSynced(long tookNs) {
    fast = tookNs < SLOW_NS;
  }

  /** Runs {@code sync} as a later task of the agent, or returns false. */
  boolean tryRun(long writtenBytes, Runnable sync) {
    return fast
        && writtenBytes <= BYTES_MAX
        && agent.clock().nowNs() - pausedUntilNs >= 0
        && agent.execute(() -> run(sync));
  }

  private void run(Runnable sync) {
    long beginNs = agent.clock().nowNs();
    sync.run();
    if (othersWait.getAsBoolean()) {
      long nowNs = agent.clock().nowNs();
      pausedUntilNs = nowNs + PAUSE_FACTOR * (nowNs - beginNs);
    }
  }
}
