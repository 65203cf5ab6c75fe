package io.lockstep.metadata.backup;

import io.lockstep.metadata.kv.KvStore;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.zip.CheckedInputStream;
import java.util.zip.Checksum;
import java.util.zip.InflaterInputStream;

/** Reads the rows of an automatic backup: see {@link BackupFormat}. Immutable. */
final class RowReader {
  /** Far more than any block has. A damaged size must not use up the heap. */
  private static final int BLOCK_BYTES_MAX = 16 << 20;

  private RowReader() {}

  /** Takes a block whose checksum is right. */
  interface Blocks {
    void accept(byte[] block) throws IOException;
  }

  /**
   * Fails unless all blocks are there and sound.
   *
   * @param in behind the header, which it has added to its checksum
   */
  static void read(CheckedInputStream in, Blocks then) throws IOException {
    DataInputStream numbers = new DataInputStream(in);
    try {
      for (byte[] block = block(numbers, in.getChecksum());
          block.length > 0;
          block = block(numbers, in.getChecksum())) {
        then.accept(block);
      }
    } catch (EOFException _) {
      throw BackupFormat.cutOff();
    }
  }

  private static byte[] block(DataInputStream in, Checksum crc) throws IOException {
    byte[] block = sized(in);
    int expected = (int) crc.getValue();
    if (in.readInt() != expected) {
      throw damaged();
    }
    return block;
  }

  static void put(byte[] block, KvStore store) throws IOException {
    try (InputStream packed = new InflaterInputStream(new ByteArrayInputStream(block));
        KvStore.Batch batch = store.begin()) {
      DataInputStream rows = new DataInputStream(new ByteArrayInputStream(packed.readAllBytes()));
      while (rows.available() > 0) {
        batch.put(sized(rows), sized(rows));
      }
      batch.commit();
    }
  }

  private static byte[] sized(DataInputStream in) throws IOException {
    int size = in.readInt();
    if (size < 0 || size > BLOCK_BYTES_MAX) {
      throw damaged();
    }
    byte[] bytes = new byte[size];
    in.readFully(bytes);
    return bytes;
  }

  private static IOException damaged() {
    return new IOException(
        "the backup is damaged: the checksum of its rows is wrong, so use another disk's copy");
  }
}
