package io.lockstep.simulation.disk;

import io.lockstep.storage.rows.ObjectKey;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;

/** The format of the row of an inline object (P35), for faults and checkers. Immutable. */
public final class InlineRow {
  private static final byte KIND = 'I';
  private static final int KEY_BYTES = 17;
  private static final int HEADER_BYTES = 9;
  private static final int CHECKSUM_BYTES = 4;

  private InlineRow() {}

  public static byte[] key(ObjectKey of) {
    return ByteBuffer.allocate(KEY_BYTES).put(KIND).putLong(of.set()).putLong(of.inode()).array();
  }

  /** The object whose bytes are under this key, if it is the key of such a row. */
  public static Optional<ObjectKey> objectOf(byte[] key) {
    if (key.length != KEY_BYTES || key[0] != KIND) {
      return Optional.empty();
    }
    ByteBuffer ids = ByteBuffer.wrap(key).position(1);
    return Optional.of(new ObjectKey(ids.getLong(), ids.getLong()));
  }

  /** The object's bytes, unverified. */
  public static byte[] bytes(byte[] row) {
    int end = row.length - CHECKSUM_BYTES;
    return end < HEADER_BYTES ? new byte[0] : Arrays.copyOfRange(row, HEADER_BYTES, end);
  }
}
