package io.lockstep.core;

/** The bytes {@code offset <= x < end} of a file. Immutable. */
public record Range(long offset, long end) {
  /** Overlaps nothing. Operations that wait for no write of their own mount lock this range. */
  public static final Range NONE = new Range(0, 0);

  /** Overlaps everything but NONE. */
  public static final Range ALL = new Range(0, Long.MAX_VALUE);

  public boolean isEmpty() {
    return offset >= end;
  }

  public long length() {
    return end - offset;
  }

  public boolean overlaps(Range other) {
    return offset < other.end && other.offset < end && !isEmpty() && !other.isEmpty();
  }

  /** The part that lies in [from, to). */
  public Range narrowedTo(long from, long to) {
    long first = Math.max(offset, from);
    return new Range(first, Math.max(first, Math.min(end, to)));
  }

  /** All blocks that this range of a file touches. */
  public Range blocks() {
    return isEmpty()
        ? NONE
        : new Range(
            offset - offset % Limits.BLOCK_BYTES, end + Math.floorMod(-end, Limits.BLOCK_BYTES));
  }

  /** The blocks that a hole of this range frees in a file of this size. */
  public Range punchedBlocks(long size) {
    long first = new Range(0, offset).blocks().end;
    return ALL.narrowedTo(
        first, end >= size ? new Range(0, size).blocks().end : end - end % Limits.BLOCK_BYTES);
  }
}
