package io.lockstep.simulation.watched;

import io.lockstep.simulation.check.FileModel;
import java.util.Arrays;
import java.util.List;

/** The bytes of a file. Immutable. */
final class Content {
  static final Content EMPTY = new Content(new byte[0], false);

  private final byte[] bytes;

  /** Whether the call that led here may be seen half done. A truncation may not. */
  private final boolean gradual;

  private Content(byte[] bytes, boolean gradual) {
    this.bytes = bytes;
    this.gradual = gradual;
  }

  int size() {
    return bytes.length;
  }

  Content truncated(int size) {
    return new Content(Arrays.copyOf(bytes, size), false);
  }

  Content grown(int sizeMin) {
    return new Content(Arrays.copyOf(bytes, Math.max(size(), sizeMin)), true);
  }

  /** Keeps the size. */
  Content filled(int offset, int end, byte value) {
    byte[] next = bytes.clone();
    Arrays.fill(next, Math.min(offset, size()), Math.min(end, size()), value);
    return new Content(next, true);
  }

  /** Whether a file that went through these states has had a size in this closed range. */
  static boolean allowsSize(List<Content> states, long min, long max) {
    int before = states.getFirst().size();
    for (Content state : states) {
      if (min <= state.size() && (state.gradual ? before : state.size()) <= max) {
        return true;
      }
      before = state.size();
    }
    return false;
  }

  /**
   * Whether a read that was to fill {@code found} may have returned its first {@code count} bytes.
   */
  static boolean allowsRead(List<Content> states, int offset, byte[] found, int count) {
    int end = offset + count;
    if (!allowsSize(states, count == 0 ? 0 : end, count == found.length ? Long.MAX_VALUE : end)) {
      return false;
    }
    for (int done = 0; done < count; ) {
      int longest = 0;
      for (Content state : states) {
        longest = Math.max(longest, state.matching(offset + done, found, done, count));
      }
      if (longest == 0) {
        return false;
      }
      done += longest;
    }
    return true;
  }

  private int matching(int offset, byte[] found, int from, int to) {
    int first = Arrays.mismatch(bytes, Math.min(offset, size()), size(), found, from, to);
    return first < 0 ? to - from : first;
  }

  @Override
  public String toString() {
    return FileModel.describe(bytes);
  }
}
