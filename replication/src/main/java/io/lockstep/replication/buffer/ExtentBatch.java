package io.lockstep.replication.buffer;

import io.lockstep.core.Range;
import io.lockstep.wire.Payload;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The extents that are sent in one request: one large extent, or several small ones. So scattered
 * small writes share the cost of a message. Immutable.
 *
 * @param extents in the order of their offsets; at least one
 */
public record ExtentBatch(List<Extent> extents) {
  /** Small extents are copied to be sent together. Beyond this, that saves nothing. */
  static final int GATHERED_BYTES_MAX = 256 << 10;

  /** The number of the oldest write that has bytes here. */
  public long firstWrite() {
    return extents.stream().mapToLong(Extent::firstWrite).min().orElseThrow();
  }

  /** The bytes of memory that the extents use. */
  public long capacity() {
    return extents.stream().mapToLong(Extent::capacity).sum();
  }

  /** Whether it is one small extent that has all bytes of a file of this size. */
  public boolean isSmallFile(long sizeBytes) {
    Extent first = extents.getFirst();
    return extents.size() == 1 && first.isSmall() && first.offset == 0 && first.end() == sizeBytes;
  }

  long end() {
    return extents.getLast().end();
  }

  public List<Range> ranges() {
    return extents.stream().map(extent -> new Range(extent.offset, extent.end())).toList();
  }

  /** The bytes of all ranges, one after another. Valid until they are flushed, or if retained. */
  public Payload payload() {
    if (extents.size() == 1) {
      return extents.getFirst().payload();
    }
    ByteBuffer all = ByteBuffer.allocate(extents.stream().mapToInt(Extent::length).sum());
    extents.forEach(extent -> all.put(extent.view(extent.offset, extent.end())));
    return Payload.of(all.array());
  }
}
