package io.lockstep.replication.buffer;

import io.lockstep.core.Limits;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import java.util.Map;
import java.util.TreeMap;

/**
 * Estimates how much of a file is data (st_blocks), while the mount writes it and the members have
 * not reported it yet. The estimate is never too low, because programs take a file without blocks
 * for one without data. Each write adds its blocks, except those already written under the same
 * lease. The sum is limited by the size of the file. What the members report after a sync replaces
 * the estimate. Confined to the lock of its {@link WriteBuffer}.
 */
final class HeldBlocks {
  /** The {@link #state} while the buffer has bytes that no member has. */
  static final long UNSETTLED = -1;

  /**
   * How many ranges are remembered. If there are more, blocks that are written again count again.
   */
  private static final int RANGES_MAX = 1024;

  private long bytes;

  /** Begin and end of what was written under this lease: neither overlapping nor touching. */
  private final TreeMap<Long, Long> written = new TreeMap<>();

  /** How often the bytes of the file have changed. */
  private long changes;

  /** What the master has, or is about to get. */
  private long reportedBytes;

  long unreportedBytes() {
    return bytes - reportedBytes;
  }

  void onReported(long reported) {
    reportedBytes = reported;
  }

  long bytes() {
    return bytes;
  }

  /** Takes the value of the master: a lease was granted, or the master has changed the file. */
  void take(Attributes attributes) {
    bytes = Convert.allocated(attributes);
    reportedBytes = bytes;
    written.clear();
    changes++;
  }

  /**
   * Bytes were written, or wait in the buffer.
   *
   * @param size of the file with them
   */
  void write(long from, long to, long size) {
    changes++;
    bytes += add(from - from % Limits.BLOCK_BYTES, Convert.wholeBlocks(to));
    bytes = Math.min(bytes, Convert.wholeBlocks(size));
  }

  /** The file was cut, extended, or got holes. */
  void reshape(long size) {
    changes++;
    written.clear();
    bytes = Math.min(bytes, Convert.wholeBlocks(size));
  }

  /**
   * The current state of the file. {@link #learn} needs to know it as it was when the members were
   * asked.
   */
  long state() {
    return changes;
  }

  /**
   * In that state the members had this many bytes of data. Returns whether the estimate has
   * changed.
   */
  boolean learn(long state, long fromMembers) {
    if (state != changes || fromMembers == bytes) {
      return false;
    }
    // Written bytes need not use blocks on the members: a compressing disk stores no zeros.
    written.clear();
    bytes = fromMembers;
    return true;
  }

  /** How many bytes of the range were not written before. */
  private long add(long from, long to) {
    long start = from;
    long end = to;
    long added = to - from;
    Map.Entry<Long, Long> other = written.floorEntry(to);
    while (other != null && other.getValue() >= from) {
      added -= Math.max(0, Math.min(to, other.getValue()) - Math.max(from, other.getKey()));
      start = Math.min(start, other.getKey());
      end = Math.max(end, other.getValue());
      written.remove(other.getKey());
      other = written.floorEntry(to);
    }
    if (written.size() == RANGES_MAX) {
      written.clear();
    }
    written.put(start, end);
    return added;
  }
}
