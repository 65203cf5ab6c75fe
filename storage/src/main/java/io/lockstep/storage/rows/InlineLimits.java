package io.lockstep.storage.rows;

import java.util.concurrent.TimeUnit;

/**
 * The bounds of inline objects (P35). Immutable.
 *
 * @param objectBytesMax a larger object is a file
 * @param totalBytesMax of all inline objects of a daemon, each in whole blocks
 * @param changesMax each change stores the whole row again, so a busy object becomes a file
 * @param lifeNs then an object is written out. The masters delete a replaced file sooner
 */
public record InlineLimits(int objectBytesMax, long totalBytesMax, int changesMax, long lifeNs) {
  public static final InlineLimits PRODUCTION =
      new InlineLimits(16 << 10, 32 << 20, 8, TimeUnit.SECONDS.toNanos(10));
  public static final InlineLimits NO_ROOM = new InlineLimits(0, 0, 0, 0);
}
