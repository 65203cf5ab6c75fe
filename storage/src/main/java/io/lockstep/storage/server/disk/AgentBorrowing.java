package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import java.util.concurrent.TimeUnit;

/**
 * Lets other threads borrow a sleeping disk agent, which spares it a wake-up (P49). Even a read
 * with RWF_NOWAIT may wait, for example for a file's extent tree. So after a slow loan, the agent
 * works itself for a while. Guarded by its volatile field.
 */
final class AgentBorrowing {
  private static final long SLOW_NS = TimeUnit.MILLISECONDS.toNanos(3);
  private static final long PAUSE_MAX_NS = TimeUnit.SECONDS.toNanos(10);

  /** Most slow loans have only lost their core for a moment, so the pause follows their length. */
  private static final int PAUSE_FACTOR = 10;

  private final Agent agent;
  private volatile long pausedUntilNs;

  AgentBorrowing(Agent agent) {
    this.agent = agent;
    this.pausedUntilNs = agent.clock().nowNs();
  }

  /** Runs a step that must not wait for the disk. False if it has not run. */
  boolean tryRunHere(Runnable step) {
    long beginNs = agent.clock().nowNs();
    if (beginNs - pausedUntilNs < 0 || !agent.tryRunHere(step)) {
      return false;
    }
    long nowNs = agent.clock().nowNs();
    if (nowNs - beginNs > SLOW_NS) {
      pausedUntilNs = nowNs + Math.min(PAUSE_MAX_NS, PAUSE_FACTOR * (nowNs - beginNs));
    }
    return true;
  }
}
