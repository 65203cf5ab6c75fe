package io.lockstep.wire.posix;

/**
 * Numbers the entries of a directory. The position of an entry is its cursor in a listing.
 * Positions fall, so a listing goes from the newest entry to the oldest. Immutable.
 */
public final class Positions {
  /** Above all positions. */
  public static final long END = 1L << 48;

  private Positions() {}

  /**
   * The position of a new entry, or 0 if all were used.
   *
   * @param last the one that the directory gave out last; 0 = none yet
   */
  public static long after(long last) {
    return (last == 0 ? END : last) - 1;
  }
}
