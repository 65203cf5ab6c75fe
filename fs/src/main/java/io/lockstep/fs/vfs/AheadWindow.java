package io.lockstep.fs.vfs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Limits;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Decides how many inodes the mount fetches ahead (P20). Each guess costs one credit, and earns two
 * if a program uses it. So the window grows while guesses are right. Misses earn little, which
 * bounds the waste where guesses are wrong. Guarded by its own lock.
 */
final class AheadWindow {
  private static final int WINDOW_MIN = 8;

  private static final int REMEMBERED_MAX = 1024;

  /** After such a pause, the second miss opens the smallest window. */
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(1);

  private final double hitCredit;
  private final double missCredit;
  private final Object lock = new Object();

  /** The oldest is first. */
  @GuardedBy("lock")
  private final Set<Long> unused = new LinkedHashSet<>();

  @GuardedBy("lock")
  private double credit;

  @GuardedBy("lock")
  private long usedNs;

  private AheadWindow(double hitCredit, double missCredit, long nowNs) {
    this.hitCredit = hitCredit;
    this.missCredit = missCredit;
    this.usedNs = nowNs - PAUSE_NS;
  }

  static AheadWindow ofFiles(long nowNs) {
    return new AheadWindow(2, 0.25, nowNs);
  }

  /** A walk descends first, so it uses most of these guesses late. They have to earn more. */
  static AheadWindow ofDirectories(long nowNs) {
    return new AheadWindow(4, 1, nowNs);
  }

  /**
   * A program uses an inode.
   *
   * @param cached whether that needs no message
   */
  void onUse(long inode, boolean cached, long nowNs) {
    synchronized (lock) {
      boolean guessed = unused.remove(inode);
      if (guessed || !cached) {
        credit =
            nowNs - usedNs >= PAUSE_NS
                ? WINDOW_MIN - missCredit
                : Math.min(2 * Limits.AHEAD_MAX, credit + (cached ? hitCredit : missCredit));
        usedNs = nowNs;
      }
    }
  }

  /** How many inodes may be fetched now. */
  int size(long nowNs) {
    synchronized (lock) {
      return credit < WINDOW_MIN || nowNs - usedNs >= PAUSE_NS
          ? 0
          : (int) Math.min(credit, Limits.AHEAD_MAX);
    }
  }

  void onFetched(List<Long> inodes) {
    synchronized (lock) {
      credit -= inodes.size();
      unused.addAll(inodes);
      while (unused.size() > REMEMBERED_MAX) {
        unused.remove(unused.iterator().next());
      }
    }
  }
}
