package io.lockstep.storage.rows;

import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * Adds and verifies the CRC32C behind stored bytes. Files also get a header with their kind and
 * version:
 *
 * <pre>
 * file:   u8[4] "LSTP"   u8[4] kind   u16 version   u16 bytes of content   content   u32 CRC32C
 * </pre>
 *
 * <p>Immutable.
 */
public final class Checksummed {
  private static final byte[] MAGIC = "LSTP".getBytes(StandardCharsets.US_ASCII);
  private static final int KIND_BYTES = 4;
  private static final int HEADER_BYTES = 4 + KIND_BYTES + 2 + 2;
  private static final int CRC_BYTES = 4;

  private Checksummed() {}

  /** Returns {@code content} with its checksum appended. */
  public static byte[] seal(byte[] content) {
    byte[] sealed = Arrays.copyOf(content, content.length + CRC_BYTES);
    ByteBuffer.wrap(sealed).putInt(content.length, Checksums.crc32c(content));
    return sealed;
  }

  /** Returns what {@link #seal} was given; CORRUPT, naming {@code what}, if it is damaged. */
  public static byte[] open(byte[] sealed, String what) throws Outcome {
    int length = sealed.length - CRC_BYTES;
    if (length < 0
        || ByteBuffer.wrap(sealed).getInt(length) != Checksums.crc32c(sealed, 0, length)) {
      throw new Outcome(ErrorCode.CORRUPT, what + " has a wrong checksum");
    }
    return Arrays.copyOf(sealed, length);
  }

  /** Returns the bytes of a file of this kind (four letters). */
  public static byte[] file(String kind, int version, byte[] content) {
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + content.length);
    bytes.put(MAGIC).put(kind.getBytes(StandardCharsets.US_ASCII));
    bytes.putShort((short) version).putShort((short) content.length).put(content);
    return seal(bytes.array());
  }

  /** Returns the content of such a file, after checking kind, version and checksum. */
  public static ByteBuffer content(byte[] file, String kind, int version, String path)
      throws Outcome {
    if (file.length < HEADER_BYTES + CRC_BYTES || !Arrays.equals(MAGIC, Arrays.copyOf(file, 4))) {
      throw new Outcome(ErrorCode.CORRUPT, path + " is no file of Lockstep");
    }
    String foundKind = new String(file, 4, KIND_BYTES, StandardCharsets.US_ASCII);
    if (!foundKind.equals(kind)) {
      throw new Outcome(
          ErrorCode.CORRUPT, path + " is of kind " + foundKind + ", expected " + kind);
    }
    int foundVersion = version(file);
    String newer = ", which names the newer format " + foundVersion + ",";
    byte[] opened = open(file, foundVersion > version ? path + newer : path);
    if (foundVersion > version) {
      throw new Outcome(
          ErrorCode.WRONG_VERSION,
          path
              + " has format "
              + foundVersion
              + ", this version knows up to "
              + version
              + ": use a newer Lockstep");
    }

    return ByteBuffer.wrap(opened, HEADER_BYTES, opened.length - HEADER_BYTES).slice();
  }

  /** Reads the {@link #content} of a file. A bad sector is CORRUPT, too. */
  public static ByteBuffer read(Path file, String kind, int version) throws IOException, Outcome {
    try {
      return content(Files.readAllBytes(file), kind, version, file.toString());
    } catch (IOException e) {
      if (DamagedDatabase.isUnreadable(e)) {
        throw new Outcome(ErrorCode.CORRUPT, file + " cannot be read: " + IoReason.of(e));
      }
      throw e;
    }
  }

  /** The version of a file whose {@link #content} can be read. */
  public static int version(byte[] file) {
    return ByteBuffer.wrap(file).getShort(4 + KIND_BYTES) & 0xffff;
  }
}
