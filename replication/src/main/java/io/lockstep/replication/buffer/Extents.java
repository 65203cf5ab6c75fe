package io.lockstep.replication.buffer;

import io.lockstep.core.Limits;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a file that the members have not received.
 *
 * <p>Queued extents never overlap each other, and neither do extents in flight. A queued extent
 * that overlaps one in flight waits for it, so that members receive overlapping writes in order.
 *
 * <p>Guarded by the lock of its {@link WriteBuffer}.
 */
final class Extents {
  private final TreeMap<Long, Extent> queued = new TreeMap<>();
  private final TreeMap<Long, Extent> inFlight = new TreeMap<>();

  /** The number of the newest write. */
  private long lastWrite;

  long lastWrite() {
    return lastWrite;
  }

  boolean isEmpty() {
    return queued.isEmpty() && inFlight.isEmpty();
  }

  boolean hasQueued() {
    return !queued.isEmpty();
  }

  /** Queues all of {@code source}. */
  Written put(long start, ByteBuffer source) {
    long write = ++lastWrite;
    long at = start;
    int grown = 0;
    boolean full = false;
    while (source.hasRemaining()) {
      Extent extent = extentBefore(at);
      int held = extent == null ? 0 : extent.capacity();
      if (extent == null) {
        extent = new Extent(at, write, Math.min(source.remaining(), Limits.PAYLOAD_BYTES_MAX));
        queued.put(at, extent);
      }
      Long next = queued.higherKey(extent.offset);
      long room = extent.room(at);
      if (next != null) {
        room = Math.min(room, next - at);
      }
      int count = (int) Math.min(room, source.remaining());
      extent.put(at, source, count);
      grown += extent.capacity() - held;
      full |= extent.isFull();
      at += count;
    }
    return new Written(start, grown, full);
  }

  /** The queued extent that contains {@code at} or can grow there, or null. */
  private @Nullable Extent extentBefore(long at) {
    Map.Entry<Long, Extent> before = queued.floorEntry(at);
    if (before == null) {
      return null;
    }
    Extent extent = before.getValue();
    boolean holds = at < extent.end() || (at == extent.end() && !extent.isFull());
    return holds ? extent : null;
  }

  /** The bytes of a range if one queued extent has all of them, or null. */
  @Nullable ByteBuffer queued(long offset, long end) {
    Map.Entry<Long, Extent> entry = queued.floorEntry(offset);
    boolean holds = entry != null && entry.getValue().end() >= end;
    return holds ? entry.getValue().view(offset, end) : null;
  }

  /** See {@link WriteBuffer#hasRipe}. */
  boolean hasRipe(long upTo) {
    return queued.values().stream().anyMatch(extent -> extent.isRipe(upTo));
  }

  /** See {@link WriteBuffer#takeNext}. */
  @Nullable ExtentBatch takeNext(long upTo) {
    List<Extent> taken = new ArrayList<>();
    int bytes = 0;
    for (Extent extent : queued.values()) {
      if (!extent.isRipe(upTo) || overlaps(inFlight, extent.offset, extent.end())) {
        continue;
      }
      if (extent.isSmall() || taken.isEmpty()) {
        taken.add(extent);
        bytes += extent.length();
      }
      if (!extent.isSmall()
          || taken.size() == Limits.EXTENTS_MAX
          || bytes >= ExtentBatch.GATHERED_BYTES_MAX) {
        break;
      }
    }
    for (Extent extent : taken) {
      queued.remove(extent.offset);
      inFlight.put(extent.offset, extent);
    }
    return taken.isEmpty() ? null : new ExtentBatch(taken);
  }

  /** Whether this batch, which is in flight, has all extents. */
  boolean isAlone(ExtentBatch batch) {
    return queued.isEmpty() && inFlight.size() == batch.extents().size();
  }

  /** The members have received the extents, or they are lost. Frees their memory. */
  void flushed(ExtentBatch batch) {
    for (Extent extent : batch.extents()) {
      inFlight.remove(extent.offset);
      extent.release();
    }
  }

  /** Whether the members have received everything up to that write, or it is lost. */
  boolean isReceived(long write) {
    return isAfter(queued.values(), write) && isAfter(inFlight.values(), write);
  }

  private static boolean isAfter(Collection<Extent> extents, long write) {
    return extents.stream().allMatch(extent -> extent.firstWrite() > write);
  }

  /** Drops what is queued. Returns how many bytes of memory that frees. */
  long drop() {
    long bytes = queued.values().stream().mapToLong(Extent::capacity).sum();
    queued.values().forEach(Extent::release);
    queued.clear();
    return bytes;
  }

  /** See {@link WriteBuffer#overlay(long, byte[])}. */
  void overlay(long offset, byte[] target, Gaps gaps) {
    // Extents in flight first: queued bytes are newer.
    overlay(inFlight, offset, target, gaps);
    overlay(queued, offset, target, gaps);
  }

  private static void overlay(
      NavigableMap<Long, Extent> extents, long offset, byte[] target, Gaps gaps) {
    Long first = extents.floorKey(offset);
    for (Extent extent : extents.tailMap(first == null ? offset : first, true).values()) {
      if (extent.offset >= offset + target.length) {
        break;
      }
      copy(extent, offset, target, gaps);
    }
  }

  private static void copy(Extent extent, long offset, byte[] target, Gaps gaps) {
    long from = Math.max(offset, extent.offset);
    long to = Math.min(offset + target.length, extent.end());
    if (from < to) {
      extent.view(from, to).get(target, (int) (from - offset), (int) (to - from));
      gaps.fill(from, to);
    }
  }

  boolean overlaps(long offset, long end) {
    return overlaps(inFlight, offset, end) || overlaps(queued, offset, end);
  }

  private static boolean overlaps(NavigableMap<Long, Extent> extents, long offset, long end) {
    Map.Entry<Long, Extent> before = extents.lowerEntry(end);
    return before != null && before.getValue().end() > offset;
  }
}
