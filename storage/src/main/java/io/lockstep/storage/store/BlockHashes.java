package io.lockstep.storage.store;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;

/**
 * What members compare of consecutive blocks: 4 bytes for each, big-endian. All blocks that end
 * with their own CRC32C have the same CRC32C, so members compare the {@link #mixed} sums. Confined
 * to its maker, then immutable.
 */
public final class BlockHashes {
  private final ByteBuffer crcs;
  private final ByteBuffer mixed;

  BlockHashes(int blocksMax) {
    crcs = ByteBuffer.allocate(Integer.BYTES * blocksMax);
    mixed = ByteBuffer.allocate(Integer.BYTES * blocksMax);
  }

  void add(ByteBuffer block) {
    CRC32C first = new CRC32C();
    CRC32 second = new CRC32();
    first.update(block.duplicate());
    second.update(block);
    crcs.putInt((int) first.getValue());
    mixed.putInt((int) (first.getValue() + second.getValue()));
  }

  /** The CRC32C of each block. */
  public byte[] crcs() {
    return Arrays.copyOf(crcs.array(), crcs.position());
  }

  /** The sum of its CRC32C and its CRC32. */
  public byte[] mixed() {
    return Arrays.copyOf(mixed.array(), mixed.position());
  }
}
