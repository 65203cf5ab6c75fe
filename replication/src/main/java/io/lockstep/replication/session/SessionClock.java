package io.lockstep.replication.session;

import io.lockstep.core.Times;

/**
 * How long a mount may rely on what it holds under its session (P13). File leases, file locks and
 * cached names each have one, because each must drop what has expired before its time is extended.
 * Any thread may read it; changes are confined to the agent.
 */
public final class SessionClock {
  private final long lifeNs;
  private volatile long untilNs;
  private volatile boolean ended;

  /** Begins with no time left. */
  public SessionClock(Times times, long nowNs) {
    this.lifeNs = times.holderLifeNs();
    this.untilNs = nowNs;
  }

  public boolean isValid(long nowNs) {
    return !ended && leftNs(nowNs) > 0;
  }

  /** The time that is left if the session has not ended. */
  public long leftNs(long nowNs) {
    return untilNs - nowNs;
  }

  public boolean hasEnded() {
    return ended;
  }

  /**
   * The mount learned at this time that a session is open. The master began to count earlier. Half
   * of the life is safe, and the first renewal follows within a second.
   */
  public void onOpened(long openedNs) {
    extend(openedNs - lifeNs / 2);
    ended = false;
  }

  /** Counts the life from a renewal that was sent then. The caller has dropped what has expired. */
  public void extend(long sentNs) {
    if (leftNs(sentNs) < lifeNs) {
      untilNs = sentNs + lifeNs;
    }
  }

  /** The same, unless the life is over: what has expired stays lost (P5). */
  public boolean tryExtend(long sentNs, long nowNs) {
    boolean valid = isValid(nowNs);
    if (valid) {
      extend(sentNs);
    }
    return valid;
  }

  public void onEnded() {
    ended = true;
  }
}
