package io.lockstep.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** An exact set of bytes of a file, as ranges that do not touch. Confined to its owner. */
public final class RangeSet {
  /** The end of each range, by its offset. */
  private final TreeMap<Long, Long> ends = new TreeMap<>();

  private long bytes;

  public static RangeSet of(List<Range> ranges) {
    RangeSet set = new RangeSet();
    ranges.forEach(set::add);
    return set;
  }

  public long bytes() {
    return bytes;
  }

  /** The number of ranges. */
  public int count() {
    return ends.size();
  }

  /** The end of the last range, or 0. */
  public long end() {
    return ends.isEmpty() ? 0 : ends.lastEntry().getValue();
  }

  public void clear() {
    ends.clear();
    bytes = 0;
  }

  public void add(Range range) {
    if (range.isEmpty()) {
      return;
    }
    long offset = range.offset();
    long end = range.end();
    Map.Entry<Long, Long> other = ends.floorEntry(end);
    while (other != null && other.getValue() >= offset) {
      offset = Math.min(offset, other.getKey());
      end = Math.max(end, other.getValue());
      bytes -= ends.remove(other.getKey()) - other.getKey();
      other = ends.floorEntry(end);
    }
    put(offset, end);
  }

  public void remove(Range range) {
    for (Range part : within(range)) {
      long offset = ends.floorKey(part.offset());
      long end = ends.remove(offset);
      bytes -= end - offset;
      put(offset, part.offset());
      put(part.end(), end);
    }
  }

  private void put(long offset, long end) {
    if (offset < end) {
      ends.put(offset, end);
      bytes += end - offset;
    }
  }

  public List<Range> ranges() {
    return within(Range.ALL);
  }

  /** The parts of a range that are in the set, in order. */
  public List<Range> within(Range range) {
    List<Range> parts = new ArrayList<>();
    if (!range.isEmpty()) {
      Long first = ends.floorKey(range.offset());
      ends.subMap(first == null ? range.offset() : first, range.end())
          .forEach((offset, end) -> parts.add(range.narrowedTo(offset, end)));
      parts.removeIf(Range::isEmpty);
    }
    return parts;
  }

  /** The parts of a range that are not in the set, in order. */
  public List<Range> gaps(Range range) {
    List<Range> gaps = new ArrayList<>();
    long at = range.offset();
    for (Range part : within(range)) {
      gaps.add(new Range(at, part.offset()));
      at = part.end();
    }
    gaps.add(new Range(at, range.end()));
    gaps.removeIf(Range::isEmpty);
    return gaps;
  }

  public long bytesWithin(Range range) {
    return within(range).stream().mapToLong(Range::length).sum();
  }
}
