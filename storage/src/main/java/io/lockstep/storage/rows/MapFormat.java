package io.lockstep.storage.rows;

import io.lockstep.core.Limits;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Encodes and decodes the rows of a block map, big-endian. The store appends a checksum.
 *
 * <pre>
 * header   u8 version = 1   u64 family  u64 head  u64 frozen  u64 base  u64 baseBlocks  u64 size
 * group    u8 version = 1   runs that add up to 256 blocks, each:  u16 blocks  u64 layer
 * </pre>
 *
 * <p>Immutable.
 */
public final class MapFormat {
  public static final int GROUP_BLOCKS = 256;

  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 1 + 6 * Long.BYTES;
  private static final int RUN_BYTES = Short.BYTES + Long.BYTES;

  /**
   * What a map says of its object as a whole. Immutable.
   *
   * @param head the layer that takes writes: the object's own file
   * @param frozen the head before this one; 0 = none
   * @param base the layer of the first {@code baseBlocks} blocks, in groups that have no row. So an
   *     object of any size gets its map by one row
   * @param sizeBytes no layer but the head gives the object a byte other than zero from here on
   */
  public record Header(
      long family, long head, long frozen, long base, long baseBlocks, long sizeBytes) {
    /** The header of an object that has all its bytes in its own file. */
    public static Header ofPlain(long family, long head, long sizeBytes) {
      return new Header(family, head, 0, head, blocks(sizeBytes), sizeBytes);
    }

    public Header withHead(long next) {
      return new Header(family, next, head, base, baseBlocks, sizeBytes);
    }

    public Header withSize(long bytes) {
      long blocks = Math.min(baseBlocks, blocks(bytes));
      return new Header(family, head, frozen, base, blocks, bytes);
    }
  }

  private MapFormat() {}

  private static long blocks(long bytes) {
    return Convert.wholeBlocks(bytes) / Limits.BLOCK_BYTES;
  }

  public static byte[] encode(Header header) {
    ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES).put(VERSION);
    bytes.putLong(header.family()).putLong(header.head()).putLong(header.frozen());
    bytes.putLong(header.base()).putLong(header.baseBlocks()).putLong(header.sizeBytes());
    return bytes.array();
  }

  /** Encodes the layer of each block of a group. */
  public static byte[] encode(long[] layers) {
    ByteBuffer bytes = ByteBuffer.allocate(1 + GROUP_BLOCKS * RUN_BYTES).put(VERSION);
    int from = 0;
    for (int i = 1; i <= GROUP_BLOCKS; i++) {
      if (i == GROUP_BLOCKS || layers[i] != layers[from]) {
        bytes.putShort((short) (i - from)).putLong(layers[from]);
        from = i;
      }
    }
    return Arrays.copyOf(bytes.array(), bytes.position());
  }

  public static Header decodeHeader(byte[] stored) throws IOException {
    ByteBuffer row = content(stored, stored.length == HEADER_BYTES);
    return new Header(
        row.getLong(), row.getLong(), row.getLong(), row.getLong(), row.getLong(), row.getLong());
  }

  public static long[] decodeGroup(byte[] stored) throws IOException {
    ByteBuffer row = content(stored, stored.length % RUN_BYTES == 1);
    long[] layers = new long[GROUP_BLOCKS];
    int at = 0;
    while (row.hasRemaining() && at < GROUP_BLOCKS) {
      int end = at + Short.toUnsignedInt(row.getShort());
      Arrays.fill(layers, at, Math.min(end, GROUP_BLOCKS), row.getLong());
      at = end;
    }
    if (at != GROUP_BLOCKS || row.hasRemaining()) {
      throw new IOException("a row of a block map does not have " + GROUP_BLOCKS + " blocks");
    }
    return layers;
  }

  private static ByteBuffer content(byte[] stored, boolean whole) throws IOException {
    if (stored.length > 0 && stored[0] != VERSION) {
      throw new IOException("a block map has format " + stored[0] + ", known is " + VERSION);
    }
    if (!whole) {
      throw new IOException("a row of a block map has " + stored.length + " bytes");
    }
    return ByteBuffer.wrap(stored).position(1);
  }
}
