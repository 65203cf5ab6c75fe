package io.lockstep.fs.kernel;

import io.lockstep.wire.posix.Positions;

/**
 * Converts between the cursors of a listing and the offsets that programs see. A 32-bit program
 * without large-file support cannot list a directory whose offsets exceed 31 bits.
 *
 * <p>Cursors are either small, as those of "." and of snapshots, or fall from 2^48. The first two
 * billion of the large ones are shifted down, and all others stay as they are. That needs no state,
 * so an offset is valid in every open and process, as is one that release 0.5 has given out.
 *
 * <p>Immutable.
 */
public final class DirectoryOffsets {
  private static final long LOWEST = 1 << 20;
  private static final long HIGHEST = Integer.MAX_VALUE;

  /** Leaves room for what the mount adds to a position. */
  private static final long SHIFT = Positions.END + 16 - HIGHEST;

  private DirectoryOffsets() {}

  public static long offset(long cursor) {
    return isShifted(cursor - SHIFT) ? cursor - SHIFT : cursor;
  }

  public static long cursor(long offset) {
    return isShifted(offset) ? offset + SHIFT : offset;
  }

  private static boolean isShifted(long offset) {
    return offset >= LOWEST && offset <= HIGHEST;
  }
}
