package io.lockstep.storage.files;

import io.lockstep.core.Range;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** The argument of the ioctl FIEMAP, which the kernel fills with extents. Confined to its maker. */
final class Fiemap {
  static final long IOCTL = 0xC020660BL;

  // struct fiemap
  private static final int HEADER_BYTES = 32;
  private static final int FM_LENGTH = 8;
  private static final int FM_MAPPED_EXTENTS = 20;
  private static final int FM_EXTENT_COUNT = 24;

  // struct fiemap_extent
  private static final int EXTENT_BYTES = 56;
  private static final int FE_LENGTH = 16;
  private static final int FE_FLAGS = 40;
  private static final int UNWRITTEN = 0x800;

  private final byte[] bytes;
  private final ByteBuffer fields;

  Fiemap(Range range, int extentsMax) {
    bytes = new byte[offsetOf(extentsMax)];
    fields = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
    fields
        .putLong(0, range.offset())
        .putLong(FM_LENGTH, range.length())
        .putInt(FM_EXTENT_COUNT, extentsMax);
  }

  byte[] bytes() {
    return bytes;
  }

  int count() {
    return fields.getInt(FM_MAPPED_EXTENTS);
  }

  Range extent(int index) {
    long offset = fields.getLong(offsetOf(index));
    return new Range(offset, offset + fields.getLong(offsetOf(index) + FE_LENGTH));
  }

  boolean isUnwritten(int index) {
    return (fields.getInt(offsetOf(index) + FE_FLAGS) & UNWRITTEN) != 0;
  }

  private static int offsetOf(int index) {
    return HEADER_BYTES + index * EXTENT_BYTES;
  }
}
