package io.lockstep.metadata.backup;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Secrets;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.BackupHeader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import org.jspecify.annotations.Nullable;

/**
 * Turns one state into an automatic backup, block by block: see {@link BackupFormat}. It copies
 * rows, because the files of a store would have its secrets, even deleted ones (P53). Confined to
 * one thread at a time.
 */
public final class RowWriter {
  private static final int STEP_BYTES = 256 << 10;

  private final KvReader state;
  private final BackupHeader.Builder header;
  private final CRC32C crc = new CRC32C();
  private boolean begun;

  /** Null after the last row. */
  private byte @Nullable [] nextKey = {};

  /**
   * @param state must not change until the end
   * @param index the last log entry that the state contains
   * @param takenNs a time, since 1970, at which no later entry had been executed
   */
  public RowWriter(KvReader state, long cluster, long index, long takenNs) {
    this.state = state;
    this.header = BackupHeader.newBuilder().setCluster(cluster).setIndex(index).setTakenNs(takenNs);
  }

  public boolean isDone() {
    return nextKey == null;
  }

  /** Reads a bounded number of rows, and returns the next bytes of the backup. */
  public ByteString step() throws IOException {
    ByteString.Output out = ByteString.newOutput();
    if (!begun) {
      begun = true;
      header.setLevel(new Catalogue(state).level()).setHasRows(true);
      write(BackupFormat.header(header.build()), out);
    }
    writeBlock(compressed(nextRows()), out);
    if (isDone()) {
      writeBlock(new byte[0], out);
    }
    return out.toByteString();
  }

  private byte[] nextRows() {
    ByteArrayOutputStream rows = new ByteArrayOutputStream();
    byte[] from = nextKey;
    nextKey = null;
    state.scan(
        from,
        null,
        (key, stored) -> {
          if (rows.size() >= STEP_BYTES) {
            nextKey = key;
            return false;
          }
          byte[] value = Secrets.without(key, stored);
          if (value != null) {
            rows.writeBytes(sized(key));
            rows.writeBytes(sized(value));
          }
          return true;
        });
    return rows.toByteArray();
  }

  private static byte[] compressed(byte[] rows) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (Deflater deflater = new Deflater(Deflater.BEST_SPEED);
        OutputStream out = new DeflaterOutputStream(packed, deflater, 8192)) {
      out.write(rows);
    }
    return packed.toByteArray();
  }

  private void writeBlock(byte[] content, OutputStream out) throws IOException {
    write(sized(content), out);
    write(ByteBuffer.allocate(Integer.BYTES).putInt((int) crc.getValue()).array(), out);
  }

  private void write(byte[] bytes, OutputStream out) throws IOException {
    crc.update(bytes);
    out.write(bytes);
  }

  private static byte[] sized(byte[] bytes) {
    return ByteBuffer.allocate(Integer.BYTES + bytes.length)
        .putInt(bytes.length)
        .put(bytes)
        .array();
  }
}
