package io.lockstep.replication.leases;

import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Measures how long other sessions have waited for the lease of a file, or for its size (I10).
 *
 * <p>A hard mount must not keep them waiting for ever: they may reach the members that it cannot.
 * And after 60 s, lockd would end its whole session, with all file locks.
 *
 * <p>Confined to the replication agent, but for {@link #isOverdue}.
 */
public final class Demand {
  static final long WAIT_MAX_NS = TimeUnit.SECONDS.toNanos(40);

  /** The wait if nothing is at stake, or this mount alone cannot reach the members (P33). */
  static final long WAIT_SHORT_NS = TimeUnit.SECONDS.toNanos(10);

  /** The newest lease that lockd has asked about. */
  private long lease;

  private boolean recalled;

  /** Null while no session waits. */
  private @Nullable Long sinceNs;

  private volatile long overdueLease;

  void onRecall(long held, long nowNs) {
    onQuery(held, nowNs);
    recalled |= held == lease;
  }

  public void onQuery(long held, long nowNs) {
    if (held > lease) {
      lease = held;
      recalled = false;
      sinceNs = nowNs;
    } else if (held == lease && sinceNs == null) {
      sinceNs = nowNs;
    }
  }

  public void onAnswered() {
    if (!recalled) {
      sinceNs = null;
    }
  }

  /** Counts anew from the next recall or question, which lockd repeats. */
  void onResumed() {
    recalled = false;
    sinceNs = null;
  }

  boolean isRecalled(long held) {
    return recalled && held == lease;
  }

  boolean hasWaited(long held, long nowNs, long waitNs) {
    return held == lease && sinceNs != null && nowNs - sinceNs >= waitNs;
  }

  /** Returns true if this lease has to end now. */
  boolean tryExpire(long held, long nowNs, long waitNs) {
    boolean due = hasWaited(held, nowNs, waitNs);
    if (due) {
      overdueLease = held;
    }
    return due;
  }

  /** By any thread. Whether the operations that began under this lease have to end. */
  public boolean isOverdue(long held) {
    return held <= overdueLease;
  }
}
