package io.lockstep.wire;

/**
 * A restore or a fallback makes the epoch of a set jump, so that a replica can tell that it has
 * missed one (P31). Immutable.
 */
public final class EpochJumps {
  /** The least distance from the newest epoch that the master knows. */
  public static final long LENGTH = 1L << 16;

  private EpochJumps() {}

  /** Half the length suffices, because a replica that was away may be ahead of the master. */
  public static boolean isBetween(long ownEpoch, long laterEpoch) {
    return ownEpoch != 0 && laterEpoch - ownEpoch >= LENGTH / 2;
  }
}
