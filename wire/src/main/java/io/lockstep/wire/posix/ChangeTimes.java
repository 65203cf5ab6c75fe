package io.lockstep.wire.posix;

import io.lockstep.core.FeatureLevel;

/**
 * Tells a time that is a little ahead, and must be passed, from one that a wrong clock has left,
 * and must be replaced (P27). Immutable.
 */
public final class ChangeTimes {
  /** Far more than a mount's estimate of the cluster's time can be ahead. */
  private static final long AHEAD_NS_MAX = 1_000_000_000L;

  private ChangeTimes() {}

  /** Whether only a wrong clock can have given a change this time. */
  public static boolean isInFuture(long timeNs, long nowNs) {
    return timeNs > nowNs + AHEAD_NS_MAX;
  }

  /** Whether the next change takes this ctime back. Older masters never do that (P19). */
  public static boolean isReplaced(long ctimeNs, long nowNs, int level) {
    return level >= FeatureLevel.FOURTH && isInFuture(ctimeNs, nowNs);
  }

  /** The time of a change that follows one at {@code beforeNs}. */
  public static long after(long beforeNs, long nowNs) {
    return isInFuture(beforeNs, nowNs) ? nowNs : Math.max(nowNs, beforeNs + 1);
  }
}
