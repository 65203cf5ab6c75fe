package io.lockstep.storage.rows;

import java.nio.ByteBuffer;

/**
 * Names one {@link RowPage} of an object. Immutable.
 *
 * @param kind {@link DbKeys#SUMS} or {@link DbKeys#MAP}
 * @param first the group of its first row
 */
record PageId(byte kind, int first) {
  private static final int BYTES = 1 + Integer.BYTES;

  static PageId of(byte kind, int group) {
    return new PageId(kind, group - group % RowPage.ROWS);
  }

  /** Reads what {@link #appendTo} has appended. */
  static PageId atEndOf(byte[] key) {
    return new PageId(key[key.length - BYTES], DbKeys.group(key));
  }

  byte[] appendTo(byte[] prefix) {
    return ByteBuffer.allocate(prefix.length + BYTES).put(prefix).put(kind).putInt(first).array();
  }

  byte[] key(ObjectKey object) {
    return appendTo(DbKeys.ofObject(DbKeys.PAGE, object));
  }

  /** Where a version of one row of this page is stored. */
  byte[] rowKey(ObjectKey origin, long version, int index) {
    return version == RowPage.ORIGINAL
        ? DbKeys.ofGroup(kind, origin, first + index)
        : DbKeys.ofVersion(version, first + index);
  }
}
