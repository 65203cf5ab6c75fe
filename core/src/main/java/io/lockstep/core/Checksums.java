package io.lockstep.core;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;

/** Computes checksums. Immutable. */
public final class Checksums {
  /** That of CRC-32C. In all polynomials here, the highest bit is the coefficient of x^0. */
  private static final int POLYNOMIAL = 0x82f63b78;

  /** At index i, the factor by which 2^i further bytes move a checksum: x^(8 * 2^i). */
  private static final int[] SHIFTS =
      IntStream.iterate(Integer.MIN_VALUE >>> 8, x -> multiply(x, x)).limit(31).toArray();

  private Checksums() {}

  public static int crc32c(byte[] bytes) {
    return crc32c(bytes, 0, bytes.length);
  }

  public static int crc32c(byte[] bytes, int from, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, length);
    return (int) crc.getValue();
  }

  /** Consumes the remaining bytes of the buffer. */
  public static int crc32c(ByteBuffer bytes) {
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    return (int) crc.getValue();
  }

  /** Returns the CRC-32C of two pieces in a row from those of the pieces, without reading them. */
  public static int combine(int ofFirst, int ofSecond, int secondBytes) {
    int moved = ofFirst;
    for (int bits = secondBytes; bits != 0; bits &= bits - 1) {
      moved = multiply(moved, SHIFTS[Integer.numberOfTrailingZeros(bits)]);
    }
    return moved ^ ofSecond;
  }

  /** Returns the product of two polynomials, modulo {@link #POLYNOMIAL}. */
  private static int multiply(int a, int b) {
    int product = 0;
    int term = b;
    for (int bits = a; bits != 0; bits <<= 1) {
      product ^= bits < 0 ? term : 0;
      term = (term >>> 1) ^ ((term & 1) * POLYNOMIAL);
    }
    return product;
  }

  public static byte[] sha256(byte[] bytes) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("this JVM has no SHA-256", e);
    }
  }

  public static boolean areZeros(byte[] bytes) {
    int last = bytes.length - 1;
    return last < 0 || (bytes[0] == 0 && Arrays.equals(bytes, 0, last, bytes, 1, last + 1));
  }
}
