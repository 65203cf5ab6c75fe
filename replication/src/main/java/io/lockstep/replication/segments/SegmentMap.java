package io.lockstep.replication.segments;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.SegmentsReply;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * What a mount knows of the segments of one file, while no other can change them. It fetches a page
 * at a time. Guarded by its own monitor, which it never holds across a message.
 */
public final class SegmentMap {
  private static final int ENTRIES_MAX = 4096;

  /** Asks the master for the segments from an offset on. */
  public interface Source {
    SegmentsReply find(long offset) throws Outcome;
  }

  /** Replaced as a whole, so that an old answer never shows a hole where a forgotten segment is. */
  private record Known(TreeMap<Long, Segment> segments, RangeSet searched) {}

  private final Source source;

  @GuardedBy("this")
  private @Nullable Known known;

  public SegmentMap(Source source) {
    this.source = source;
  }

  /** The first segment that begins in this range, or null. */
  public @Nullable Segment first(Range range) throws Outcome {
    Known mine = known();
    while (true) {
      List<Range> unknown;
      synchronized (this) {
        Map.Entry<Long, Segment> next = mine.segments.ceilingEntry(range.offset());
        boolean found = next != null && next.getKey() < range.end();
        unknown = mine.searched.gaps(found ? range.narrowedTo(0, next.getKey()) : range);
        if (unknown.isEmpty()) {
          return found ? next.getValue() : null;
        }
      }
      fetch(mine, unknown.getFirst().offset());
    }
  }

  /** The segment that begins at this offset; null = there is a hole. */
  public @Nullable Segment at(long offset) throws Outcome {
    return first(new Range(offset, offset + 1));
  }

  /** Whether {@link #at} needs no message. */
  synchronized boolean knows(long offset) {
    return known != null
        && known.segments.size() <= ENTRIES_MAX
        && (known.segments.containsKey(offset)
            || known.searched.gaps(new Range(offset, offset + 1)).isEmpty());
  }

  private void fetch(Known into, long offset) throws Outcome {
    SegmentsReply page = source.find(offset);
    long end =
        page.getEnd()
            ? Long.MAX_VALUE
            : page.getSegments(page.getSegmentsCount() - 1).getOffset() + 1;
    synchronized (this) {
      page.getSegmentsList().forEach(segment -> into.segments.put(segment.getOffset(), segment));
      into.searched.add(new Range(offset, end));
    }
  }

  synchronized void add(Segment segment) {
    known().segments.put(segment.getOffset(), segment);
  }

  synchronized void clear() {
    known = null;
  }

  private synchronized Known known() {
    if (known == null || known.segments.size() > ENTRIES_MAX) {
      known = new Known(new TreeMap<>(), new RangeSet());
    }
    return known;
  }
}
