package io.lockstep.replication.buffer;

import io.lockstep.core.Limits;
import io.lockstep.wire.Payload;
import io.lockstep.wire.netty.ByteBufPayload;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Contiguous buffered bytes that are sent together. An extent never crosses a multiple of the
 * maximum request size, so that long sequential writes are sent aligned.
 *
 * <p>Large extents are in pooled memory outside the heap, which is sent to all members without a
 * copy. An extent that was taken out of the buffer must be {@linkplain #release released}. Small
 * extents are on the heap: copying them costs little, and an abandoned client leaks nothing.
 *
 * <p>Guarded by the lock of its {@link WriteBuffer} while it is queued; immutable once in flight.
 */
public final class Extent {
  private static final int INITIAL_BYTES = 4096;
  private static final int HEAP_BYTES_MAX = 1 << 16;

  final long offset;

  /**
   * The number of the write that began it. A flush up to some write waits for all older extents.
   */
  private final long firstWrite;

  private final int lengthMax;
  private @Nullable ByteBufPayload memory;
  private ByteBuffer bytes;
  private int length;

  Extent(long offset, long firstWrite, int lengthHint) {
    this.offset = offset;
    this.firstWrite = firstWrite;
    this.lengthMax =
        (int) (Limits.PAYLOAD_BYTES_MAX - Math.floorMod(offset, (long) Limits.PAYLOAD_BYTES_MAX));
    allocate(Math.min(lengthMax, Math.max(INITIAL_BYTES, lengthHint)));
  }

  private void allocate(int capacity) {
    memory = capacity <= HEAP_BYTES_MAX ? null : ByteBufPayload.allocate(capacity);
    bytes = memory == null ? ByteBuffer.allocate(capacity) : memory.target();
  }

  long firstWrite() {
    return firstWrite;
  }

  /** Whether it is cheap to copy, and so may share a request with others. */
  boolean isSmall() {
    return memory == null;
  }

  long end() {
    return offset + length;
  }

  int length() {
    return length;
  }

  /** The bytes of memory that it uses. */
  int capacity() {
    return bytes.capacity();
  }

  boolean isFull() {
    return length == lengthMax;
  }

  /** Whether it is to be sent: it is full, or began with this write or before. */
  boolean isRipe(long upTo) {
    return isFull() || firstWrite <= upTo;
  }

  /** How many bytes fit at {@code at}, which is inside or at the end. */
  int room(long at) {
    return (int) (offset + lengthMax - at);
  }

  /** Takes {@code count} bytes of {@code source} at {@code at}. */
  void put(long at, ByteBuffer source, int count) {
    int from = (int) (at - offset);
    int end = from + count;
    if (end > bytes.capacity()) {
      grow(end);
    }
    bytes.put(from, source, source.position(), count);
    source.position(source.position() + count);
    length = Math.max(length, end);
  }

  private void grow(int end) {
    @Nullable ByteBufPayload former = memory;
    ByteBuffer formerBytes = bytes;
    allocate(Math.min(lengthMax, Math.max(end, 2 * formerBytes.capacity())));
    bytes.put(0, formerBytes, 0, length);
    if (former != null) {
      former.release();
    }
  }

  /** A private view of the bytes from {@code from} to {@code to}, absolute offsets. */
  ByteBuffer view(long from, long to) {
    return bytes.slice((int) (from - offset), (int) (to - from));
  }

  /** All its bytes, once it is in flight. Valid until {@link #release}, or longer if retained. */
  Payload payload() {
    return memory == null ? Payload.of(bytes.slice(0, length)) : memory.truncate(length);
  }

  void release() {
    if (memory != null) {
      memory.release();
    }
  }
}
