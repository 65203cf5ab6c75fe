package io.lockstep.simulation.check;

import java.util.Arrays;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * A family of states of one small file: the sizes that it may have, and for each byte the values
 * that it may have. Values are 0 to 63. A byte behind the end counts as 0. Immutable.
 */
final class FileShape {
  private static final long ZERO = 1;
  static final FileShape EMPTY = exactly(new byte[0]);

  private final BitSet sizes;

  /** For each byte, one bit for each value. */
  private final long[] values;

  private FileShape(BitSet sizes, long[] values) {
    this.sizes = sizes;
    this.values = values;
  }

  static FileShape exactly(byte[] bytes) {
    long[] values = new long[bytes.length];
    Arrays.setAll(values, at -> 1L << bytes[at]);
    return new FileShape(only(bytes.length), values);
  }

  private static BitSet only(int size) {
    BitSet sizes = new BitSet();
    sizes.set(size);
    return sizes;
  }

  boolean mayHaveSize(int size) {
    return sizes.get(size);
  }

  int sizeMin() {
    return sizes.nextSetBit(0);
  }

  int sizeMax() {
    return values.length;
  }

  FileShape resized(int size) {
    return new FileShape(only(size), valuesUpTo(size));
  }

  /** The file grows to at least {@code end}. Unless {@code surely}, it may stop anywhere before. */
  FileShape grown(int end, boolean surely) {
    if (end <= sizeMin()) {
      return this;
    }
    BitSet next = (BitSet) sizes.clone();
    next.set(sizeMin(), end, !surely);
    next.set(end);
    return new FileShape(next, valuesUpTo(Math.max(end, sizeMax())));
  }

  /** The range gets a value, within the file. Unless {@code surely}, each byte may keep its own. */
  FileShape filled(int offset, int end, int value, boolean surely) {
    long[] next = values.clone();
    for (int at = offset; at < Math.min(end, next.length); at++) {
      next[at] = (surely ? 0 : next[at]) | 1L << value;
    }
    return new FileShape(sizes, next);
  }

  private long[] valuesUpTo(int size) {
    long[] next = Arrays.copyOf(values, size);
    Arrays.fill(next, Math.min(size, values.length), size, ZERO);
    return next;
  }

  /** Says why these bytes are not of this family. Null if they are. */
  @Nullable String objection(byte[] found) {
    if (!mayHaveSize(found.length)) {
      return "its size is " + sizeMin() + (sizeMin() == sizeMax() ? "" : " to " + sizeMax());
    }
    for (int at = 0; at < found.length; at++) {
      if (found[at] < 0 || found[at] >= Long.SIZE || (values[at] & 1L << found[at]) == 0) {
        return "byte " + at + " is one of " + BitSet.valueOf(new long[] {values[at]});
      }
    }
    return null;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof FileShape that
        && sizes.equals(that.sizes)
        && Arrays.equals(values, that.values);
  }

  @Override
  public int hashCode() {
    return sizes.hashCode();
  }
}
