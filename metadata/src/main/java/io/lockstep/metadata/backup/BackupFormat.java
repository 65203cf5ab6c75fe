package io.lockstep.metadata.backup;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Checksums;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.message.BackupHeader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * The format of a backup. Its version is the feature level of the cluster. Numbers are big-endian.
 *
 * <pre>
 * "LSBACKUP" | u32 version | u32 size of the header | header (protobuf) | u32 CRC32C of all before
 * the bytes of each file that the header names, in its order; the header has their CRC32C
 * </pre>
 *
 * <p>In an automatic backup, blocks of rows follow the header in place of files. An empty block is
 * the last one. So the last four bytes are the CRC32C of all others, which storage daemons check.
 *
 * <pre>
 * block: u32 size | rows in order of key, compressed (zlib) | u32 CRC32C of the backup up to here
 * row:   u32 size | key | u32 size | value
 * </pre>
 *
 * <p>Immutable.
 */
final class BackupFormat {

  private static final byte[] KIND = "LSBACKUP".getBytes(StandardCharsets.US_ASCII);
  private static final int START_BYTES = KIND.length + 2 * Integer.BYTES;
  private static final int HEADER_BYTES_MAX = 64 << 20;

  private BackupFormat() {}

  static void writeHeader(BackupHeader header, OutputStream out) throws IOException {
    out.write(header(header));
  }

  static byte[] header(BackupHeader header) {
    byte[] message = header.toByteArray();
    ByteBuffer bytes = ByteBuffer.allocate(START_BYTES + message.length + Integer.BYTES);
    bytes.put(KIND).putInt(FeatureLevel.of(header.getLevel())).putInt(message.length).put(message);
    bytes.putInt(Checksums.crc32c(bytes.array(), 0, START_BYTES + message.length));
    return bytes.array();
  }

  /**
   * Reads the header of a backup.
   *
   * @throws IOException with one line for the user if this is no backup, or a damaged one
   */
  static BackupHeader readHeader(InputStream in) throws IOException {
    byte[] start = in.readNBytes(START_BYTES);
    if (start.length < KIND.length || !Arrays.equals(start, 0, KIND.length, KIND, 0, KIND.length)) {
      throw new IOException("this is no backup of a lockstep master");
    }
    if (start.length < START_BYTES) {
      throw cutOff();
    }
    ByteBuffer numbers = ByteBuffer.wrap(start, KIND.length, 2 * Integer.BYTES);
    int version = numbers.getInt();
    if (version > FeatureLevel.HIGHEST) {
      throw new IOException(
          String.format(
              "the backup has format %d, newer than the %d that this version of lockstep knows: use"
                  + " a newer lockstep",
              version, FeatureLevel.HIGHEST));
    }
    int length = numbers.getInt();
    if (version < 1 || length < 0 || length > HEADER_BYTES_MAX) {
      throw damagedHeader(null);
    }
    byte[] rest = in.readNBytes(length + Integer.BYTES);
    if (rest.length < length + Integer.BYTES) {
      throw cutOff();
    }
    byte[] all = Arrays.copyOf(start, START_BYTES + length);
    System.arraycopy(rest, 0, all, START_BYTES, length);
    if (Checksums.crc32c(all) != ByteBuffer.wrap(rest).getInt(length)) {
      throw damagedHeader(null);
    }
    try {
      return BackupHeader.parseFrom(ByteBuffer.wrap(rest, 0, length));
    } catch (InvalidProtocolBufferException e) {
      throw damagedHeader(e);
    }
  }

  static EOFException cutOff() {
    return new EOFException("the backup is not complete: it was cut off");
  }

  private static IOException damagedHeader(Exception cause) {
    return new IOException("the backup is damaged: the checksum of its header is wrong", cause);
  }
}
