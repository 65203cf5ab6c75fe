package io.lockstep.storage.heal;

import io.lockstep.core.Check;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Remembers which ranges of an object clients have written since this member adopted the current
 * configuration as WO. Heal never overwrites them (P10).
 *
 * <p>A truncate to {@code n} counts as a write of everything from {@code n} on. Ranges do not touch
 * or overlap.
 *
 * <p>Confined to the disk agent of its object.
 */
public final class TakenRanges {
  private final TreeMap<Long, Long> endByStart = new TreeMap<>();
  private Token token = Token.NONE;
  private long sizeMin;

  /** The least length that the changes here have met or set; {@code MAX_VALUE} = not told. */
  private long shortest = Long.MAX_VALUE;

  /** Notes that a client with this token changed bytes or marks. */
  public void touch(Token by) {
    if (token.isOlderThan(by)) {
      token = by;
    }
  }

  /** Whether a client changed anything, bytes or marks. */
  public boolean isTouched() {
    return !token.equals(Token.NONE);
  }

  /** The newest token under which a client changed something. */
  public Token token() {
    return token;
  }

  /** Notes that a client wrote these bytes, so the object is at least that long. */
  public void add(long from, long to) {
    cover(from, to);
    if (from < to) {
      extend(to);
    }
  }

  /** Notes that a client zeroed these bytes, up to the object's end. */
  public void zero(long from, long to) {
    cover(from, to);
  }

  /** Notes that a client made the object at least this long. Which bytes that added is unknown. */
  public void extend(long size) {
    sizeMin = Math.max(sizeMin, size);
  }

  private void cover(long from, long to) {
    Check.that(0 <= from && from <= to, "taken range [%d, %d)", from, to);
    if (from == to) {
      return;
    }
    long start = from;
    long end = to;
    Map.Entry<Long, Long> before = endByStart.floorEntry(from);
    if (before != null && before.getValue() >= from) {
      start = before.getKey();
      end = Math.max(end, before.getValue());
    }
    for (Map.Entry<Long, Long> next = endByStart.ceilingEntry(start);
        next != null && next.getKey() <= end;
        next = endByStart.higherEntry(start)) {
      end = Math.max(end, next.getValue());
      endByStart.remove(next.getKey());
    }
    endByStart.put(start, end);
  }

  /** Notes that a client set the object's size. */
  public void truncate(long size) {
    cover(size, Long.MAX_VALUE);
    if (shortest != Long.MAX_VALUE) {
      startsFrom(size);
    }
  }

  /** Whether a client truncated the object. Its local size is then right. */
  public boolean isTruncated() {
    return !endByStart.isEmpty() && endByStart.lastEntry().getValue() == Long.MAX_VALUE;
  }

  /** The least size that clients gave the object; not valid after a truncate. */
  public long sizeMin() {
    return sizeMin;
  }

  /** Notes the length that the members in step had before a change. */
  public void startsFrom(long size) {
    shortest = Math.min(shortest, size);
  }

  /** Whether a source can be so short only by a truncation that has not arrived here. */
  public boolean missesCutTo(long sourceSize) {
    return shortest != Long.MAX_VALUE && sourceSize < shortest;
  }

  /** The parts of [from, to) that no client wrote, in order. */
  public List<Range> gaps(long from, long to) {
    List<Range> gaps = new ArrayList<>();
    long at = from;
    Map.Entry<Long, Long> range = endByStart.floorEntry(from);
    if (range == null) {
      range = endByStart.ceilingEntry(from);
    }
    while (at < to && range != null && range.getKey() < to) {
      if (range.getKey() > at) {
        gaps.add(new Range(at, range.getKey()));
      }
      at = Math.max(at, range.getValue());
      range = endByStart.higherEntry(range.getKey());
    }
    if (at < to) {
      gaps.add(new Range(at, to));
    }
    return gaps;
  }

  /** The number of ranges kept, which is their cost in memory. */
  public int count() {
    return endByStart.size();
  }

  /** Forgets all ranges: their lease has ended. The source has these writes, or has fenced them. */
  public void clear() {
    endByStart.clear();
    token = Token.NONE;
    sizeMin = 0;
    shortest = Long.MAX_VALUE;
  }

  /** Whether no client has changed any of these bytes. */
  public boolean leaves(Range bytes) {
    return gaps(bytes.offset(), bytes.end()).equals(List.of(bytes));
  }
}
