package io.lockstep.replication.buffer;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import java.util.List;

/**
 * Counts the occupied blocks of a file (st_blocks) while the mount changes it.
 *
 * <p>In a new file, or one without holes, the mount knows which blocks a write adds. Other written
 * blocks are doubtful until the members answer the write with a {@link BlockCount}. A written file
 * never shows zero blocks, because programs would take it for one without data. The total that the
 * members report after a sync corrects the count.
 *
 * <p>Confined to the lock of its {@link WriteBuffer}.
 */
final class HeldBlocks {
  /** The {@link #state} while the buffer has bytes that no member has. */
  static final long UNSETTLED = -1;

  private static final int KNOWN_MAX = 1024;

  private long bytes;

  /** Blocks that are known to be counted. */
  private final RangeSet known = new RangeSet();

  /** From here on, all other blocks are vacant. */
  private long vacantFrom;

  private final RangeSet doubtful = new RangeSet();

  /** How often the bytes of the file have changed. */
  private long changes;

  /** What the master has, or is about to get. */
  private long reportedBytes;

  long unreportedBytes() {
    return bytes - reportedBytes;
  }

  long doubtfulBytes() {
    return doubtful.bytes();
  }

  void onReported(long reported) {
    reportedBytes = reported;
  }

  long bytes() {
    return bytes;
  }

  /** Takes the value of the master: a lease was granted, or the master has changed the file. */
  void take(Attributes attributes) {
    begin(Convert.allocated(attributes), attributes.getSize());
    reportedBytes = bytes;
    changes++;
  }

  private void begin(long occupied, long size) {
    bytes = occupied;
    known.clear();
    doubtful.clear();
    vacantFrom = Long.MAX_VALUE;
    if (occupied == 0 || occupied == Convert.wholeBlocks(size)) {
      known.add(new Range(0, occupied));
      vacantFrom = occupied;
    }
  }

  /** The most that a write of this range adds to the counted and doubtful bytes. */
  long addedAtMost(Range range) {
    return known.gaps(range.blocks()).stream()
        .mapToLong(gap -> gap.length() - doubtful.bytesWithin(gap))
        .sum();
  }

  /** Bytes were written, or wait in the buffer. */
  void write(Range range) {
    changes++;
    makeRoom();
    for (Range gap : known.gaps(range.blocks())) {
      Range vacant = gap.narrowedTo(vacantFrom, Long.MAX_VALUE);
      bytes += vacant.length();
      known.add(vacant);
      doubtful.add(gap.narrowedTo(0, vacantFrom));
    }
  }

  private void makeRoom() {
    if (known.count() > KNOWN_MAX) {
      vacantFrom = Math.max(vacantFrom, known.end());
      known.clear();
    }
  }

  /**
   * @param buffered whether {@link #write} has seen the ranges already
   */
  BlockCount beforeWrite(List<Range> ranges, boolean buffered) {
    List<Range> blocks = ranges.stream().map(Range::blocks).toList();
    RangeSet asked = new RangeSet();
    for (Range range : blocks) {
      (buffered ? doubtful.within(range) : known.gaps(range.narrowedTo(0, vacantFrom)))
          .forEach(asked::add);
    }
    return new BlockCount(blocks, asked.ranges());
  }

  /** The members have filled the blocks. Returns whether the count has changed. */
  boolean onFilled(BlockCount count, long size) {
    long before = bytes;
    bytes += count.vacantBytes();
    if (!count.isAnswered()) {
      bytes = Math.min(bytes, Math.max(before, Convert.wholeBlocks(size)));
    }
    makeRoom();
    count.changed().forEach(doubtful::remove);
    count.changed().forEach(known::add);
    return bytes != before;
  }

  /** The members have freed the blocks. No block from {@code end} on is occupied now. */
  void onFreed(BlockCount count, long end, long size) {
    long knownBefore = known.bytes();
    count.changed().forEach(known::remove);
    long freed = count.isAnswered() ? count.occupiedBytes() : knownBefore - known.bytes();
    // A count that was too low must not make a file with data look empty.
    boolean all = RangeSet.of(count.changed()).gaps(new Range(0, size)).isEmpty();
    long left = Math.max(bytes - freed, all ? 0 : Math.min(bytes, Limits.BLOCK_BYTES));
    bytes = Math.min(left, end);
    makeRoom();
    if (bytes == 0) {
      begin(0, 0);
    }
  }

  /** The file was cut, extended, or got holes. */
  void reshape() {
    changes++;
  }

  /**
   * The current state of the file. {@link #learn} needs to know it as it was when the members were
   * asked.
   */
  long state() {
    return changes;
  }

  /**
   * In that state the members had this many bytes of data. Returns whether the count has changed.
   */
  boolean learn(long state, long fromMembers, long size) {
    if (state != changes || fromMembers == bytes) {
      return false;
    }
    // Written bytes need not use blocks on the members: a compressing disk stores no zeros.
    begin(fromMembers, size);
    return true;
  }
}
