package io.lockstep.storage.marks;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A set of bytes of one object: sorted ranges that do not touch. If there are too many ranges, the
 * smallest gaps are closed, so a set may name more than was added, but never less. Immutable.
 */
public final class Regions {
  public static final Regions NONE = new Regions(new long[0]);
  public static final Regions ALL = new Regions(new long[] {0, Long.MAX_VALUE});

  static final int RANGES_MAX = 8192;

  /** Offset and end of each range. */
  private final long[] bounds;

  private Regions(long[] bounds) {
    this.bounds = bounds;
  }

  public static Regions of(long offset, long end) {
    return offset < end ? new Regions(new long[] {offset, end}) : NONE;
  }

  /** The ranges may overlap, and come in any order. */
  public static Regions of(List<Range> ranges) {
    List<Range> sorted = new ArrayList<>(ranges);
    sorted.sort(Comparator.comparingLong(Range::offset));
    Builder all = new Builder(sorted.size());
    sorted.forEach(range -> all.add(range.offset(), range.end()));
    return all.build().bounded();
  }

  public boolean isEmpty() {
    return bounds.length == 0;
  }

  /** The number of ranges. */
  public int count() {
    return bounds.length / 2;
  }

  public long bytes() {
    return ranges().stream().mapToLong(Range::length).sum();
  }

  public List<Range> ranges() {
    return IntStream.range(0, count())
        .mapToObj(i -> new Range(bounds[2 * i], bounds[2 * i + 1]))
        .toList();
  }

  /** The first range that ends behind {@code offset}, or null. */
  public @Nullable Range next(long offset) {
    int found = Arrays.binarySearch(bounds, offset);
    int index = (found < 0 ? -found - 1 : found + 1) & ~1;
    return index < bounds.length ? new Range(bounds[index], bounds[index + 1]) : null;
  }

  public boolean covers(long offset, long end) {
    Range range = next(offset);
    return range != null && range.offset() <= offset && end <= range.end();
  }

  public boolean covers(Regions other) {
    for (int i = 0; i < other.bounds.length; i += 2) {
      if (!covers(other.bounds[i], other.bounds[i + 1])) {
        return false;
      }
    }
    return true;
  }

  public Regions union(Regions other) {
    if (covers(other)) {
      return this;
    }
    Builder all = new Builder(count() + other.count());
    int i = 0;
    int j = 0;
    while (i < bounds.length || j < other.bounds.length) {
      if (j == other.bounds.length || (i < bounds.length && bounds[i] <= other.bounds[j])) {
        all.add(bounds[i], bounds[i + 1]);
        i += 2;
      } else {
        all.add(other.bounds[j], other.bounds[j + 1]);
        j += 2;
      }
    }
    return all.build().bounded();
  }

  /** The common bytes, or all of this set if they are too scattered. Never more than this set. */
  public Regions narrowedTo(Regions other) {
    Builder common = new Builder(count() + other.count());
    int i = 0;
    int j = 0;
    while (i < bounds.length && j < other.bounds.length) {
      common.add(
          Math.max(bounds[i], other.bounds[j]), Math.min(bounds[i + 1], other.bounds[j + 1]));
      if (bounds[i + 1] < other.bounds[j + 1]) {
        i += 2;
      } else {
        j += 2;
      }
    }
    Regions narrowed = common.build();
    return narrowed.count() <= RANGES_MAX ? narrowed : this;
  }

  /** Widens each range to multiples of {@code unitBytes}. */
  public Regions alignedTo(long unitBytes) {
    Builder aligned = new Builder(count());
    for (int i = 0; i < bounds.length; i += 2) {
      long end = bounds[i + 1];
      aligned.add(
          bounds[i] - bounds[i] % unitBytes,
          end > Limits.FILE_BYTES_MAX ? Long.MAX_VALUE : end + Math.floorMod(-end, unitBytes));
    }
    return aligned.build();
  }

  /** Closes a quarter of the gaps at once, so that the next additions need no sorting. */
  private Regions bounded() {
    if (count() <= RANGES_MAX) {
      return this;
    }
    long[] gaps = new long[count() - 1];
    Arrays.setAll(gaps, i -> bounds[2 * i + 2] - bounds[2 * i + 1]);
    Arrays.sort(gaps);
    int surplus = count() - RANGES_MAX * 3 / 4;
    long widest = gaps[surplus - 1];
    Builder fewer = new Builder(count());
    for (int i = 0; i < bounds.length; i += 2) {
      boolean closes = i > 0 && surplus > 0 && bounds[i] - bounds[i - 1] <= widest;
      surplus -= closes ? 1 : 0;
      fewer.add(bounds[closes ? i - 1 : i], bounds[i + 1]);
    }
    return fewer.build();
  }

  /** As {@link MarksFormat} describes it. Widens to whole blocks. */
  public byte[] encode() {
    Regions blocks = alignedTo(Limits.BLOCK_BYTES);
    ByteBuffer bytes = ByteBuffer.allocate(Short.BYTES + Integer.BYTES * blocks.bounds.length);
    bytes.putShort((short) blocks.count());
    for (long bound : blocks.bounds) {
      bytes.putInt(bound == Long.MAX_VALUE ? -1 : (int) (bound / Limits.BLOCK_BYTES));
    }
    return bytes.array();
  }

  /** Reads one set, and moves behind it. CORRUPT if the bytes are none. */
  public static Regions decode(ByteBuffer bytes) throws Outcome {
    int count = bytes.remaining() < Short.BYTES ? -1 : bytes.getShort();
    if (count < 0 || count > RANGES_MAX || bytes.remaining() < 2 * Integer.BYTES * count) {
      throw new Outcome(ErrorCode.CORRUPT, "a list of regions is cut, or too long");
    }
    long[] bounds = new long[2 * count];
    for (int i = 0; i < bounds.length; i++) {
      int block = bytes.getInt();
      bounds[i] = block == -1 ? Long.MAX_VALUE : Integer.toUnsignedLong(block) * Limits.BLOCK_BYTES;
      if (i > 0 && bounds[i] <= bounds[i - 1]) {
        throw new Outcome(ErrorCode.CORRUPT, "a list of regions is not in order");
      }
    }
    return new Regions(bounds);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Regions regions && Arrays.equals(bounds, regions.bounds);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(bounds);
  }

  @Override
  public String toString() {
    return count() + " regions of " + bytes() + " bytes";
  }

  /** Takes ranges in the order of their offsets. Confined to its maker. */
  private static final class Builder {
    private final long[] bounds;
    private int length;

    Builder(int rangesMax) {
      bounds = new long[2 * rangesMax];
    }

    void add(long offset, long end) {
      if (offset >= end) {
        return;
      }
      if (length > 0 && offset <= bounds[length - 1]) {
        bounds[length - 1] = Math.max(bounds[length - 1], end);
      } else {
        bounds[length++] = offset;
        bounds[length++] = end;
      }
    }

    Regions build() {
      return new Regions(length == bounds.length ? bounds : Arrays.copyOf(bounds, length));
    }
  }
}
