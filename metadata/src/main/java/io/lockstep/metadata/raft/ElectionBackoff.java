package io.lockstep.metadata.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.TimeUnit;

/**
 * Lengthens the longest election timeout while the masters are slow. That time also limits how long
 * a candidate waits for votes, and a leader for its followers. If it were fixed, masters that
 * answer later would hold elections without end.
 *
 * <p>Only delays that have ended count, so a dead master is replaced as fast as ever. The shortest
 * timeout never changes, because {@link LeaderLease} relies on it.
 *
 * <p>Guarded by its own lock.
 */
public final class ElectionBackoff {
  /**
   * A master that hears no leader for this time wants to lead itself. Longer than the pauses of a
   * busy machine, and short enough for users.
   */
  static final long ELECTION_NS = TimeUnit.MILLISECONDS.toNanos(1_000);

  /** Each master waits for a random time up to this one, so that they do not all vote at once. */
  static final long ELECTION_MAX_NS = TimeUnit.MILLISECONDS.toNanos(1_600);

  /** The time between two calls of {@link #onTick}, and between two heartbeats of a leader. */
  public static final long TICK_NS = ELECTION_NS / 2;

  /** Well below the life of a session. */
  static final long TIMEOUT_MAX_NS = TimeUnit.SECONDS.toNanos(6);

  /** The timeout rises to so many times the delay. */
  private static final int MARGIN = 3;

  /** Each tick takes away one such part, so the longest timeout is gone after half a minute. */
  private static final int DECAY_PARTS = 50;

  private final Object lock = new Object();

  @GuardedBy("lock")
  private long timeoutNs = ELECTION_MAX_NS;

  /** The longest delay since the last tick. */
  @GuardedBy("lock")
  private long delayNs;

  /** The term of the last append, and when that arrived. */
  @GuardedBy("lock")
  private long term = -1;

  @GuardedBy("lock")
  private long appendedNs;

  /** An answer of another master, or a sync of a vote, has taken so long. */
  public void onDelay(long tookNs) {
    synchronized (lock) {
      delayNs = Math.max(delayNs, tookNs);
    }
  }

  /** An append has arrived from the leader of that term. */
  public void onAppend(long leaderTerm, long nowNs) {
    synchronized (lock) {
      if (leaderTerm == term) {
        onDelay(nowNs - appendedNs - TICK_NS);
      }
      term = leaderTerm;
      appendedNs = nowNs;
    }
  }

  /** Adjusts the timeout. It rises in steps, so that a single long pause changes little. */
  public void onTick() {
    synchronized (lock) {
      long wantedNs = Math.min(MARGIN * delayNs, Math.min(timeoutNs * 3 / 2, TIMEOUT_MAX_NS));
      long keptNs = Math.max(timeoutNs - timeoutNs / DECAY_PARTS, ELECTION_MAX_NS);
      timeoutNs = Math.max(wantedNs, keptNs);
      delayNs = 0;
    }
  }

  public long timeoutNs() {
    synchronized (lock) {
      return timeoutNs;
    }
  }

  /** Whether the leader may be only as slow as it has been lately, so that no election is due. */
  public boolean awaitsLeader(long nowNs) {
    synchronized (lock) {
      return term >= 0 && nowNs - appendedNs < extraNs();
    }
  }

  /** How much longer than usual the timeout is. */
  long extraNs() {
    return timeoutNs() - ELECTION_MAX_NS;
  }
}
