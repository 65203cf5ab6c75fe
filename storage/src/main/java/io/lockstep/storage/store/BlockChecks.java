package io.lockstep.storage.store;

import io.lockstep.core.Checksums;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.storage.files.BadSector;
import io.lockstep.storage.files.BufferPool;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.rows.ObjectKey;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;
import java.util.zip.CRC32C;

/**
 * Computes and verifies the checksums of one object's blocks, which {@link BlockSums} keeps.
 * Confined to the disk agent of its object.
 */
final class BlockChecks {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final int CHUNK = 1 << 20;
  private static final ByteBuffer ZEROS = ByteBuffer.allocateDirect(BLOCK);
  private static final int ZERO_BLOCK_SUM = Checksums.crc32c(ZEROS.duplicate());

  private final ObjectKey key;
  private final BlockSums sums;
  private final BufferPool buffers;
  private final ByteBuffer blockBuffer;
  private final LongConsumer onCorrupt;

  /**
   * @param blockBuffer room for one block, shared by the objects of this agent
   * @param onCorrupt called with the index of each corrupt block
   */
  BlockChecks(
      ObjectKey key,
      BlockSums sums,
      BufferPool buffers,
      ByteBuffer blockBuffer,
      LongConsumer onCorrupt) {
    this.key = key;
    this.sums = sums;
    this.buffers = buffers;
    this.blockBuffer = blockBuffer;
    this.onCorrupt = onCorrupt;
  }

  BlockSums sums() {
    return sums;
  }

  /** Computes the checksums of the blocks that the buffers fill completely. */
  void update(long offset, ByteBuffer[] buffers) throws IOException, Outcome {
    CRC32C crc = new CRC32C();
    long at = offset;
    boolean fromStart = at % BLOCK == 0;
    for (ByteBuffer buffer : buffers) {
      ByteBuffer rest = buffer.duplicate();
      int limit = rest.limit();
      while (rest.position() < limit) {
        int count = Math.min(limit - rest.position(), BLOCK - (int) (at % BLOCK));
        rest.limit(rest.position() + count);
        crc.update(rest);
        at += count;
        if (at % BLOCK == 0) {
          if (fromStart) {
            sums.put(at / BLOCK - 1, (int) crc.getValue());
          }
          crc.reset();
          fromStart = true;
        }
      }
    }
  }

  /** Fails with CORRUPT if a block has a wrong checksum. {@code bytes} begin at a block's start. */
  void verify(ByteBuffer bytes, long from) throws IOException, Outcome {
    int limit = bytes.limit();
    for (int at = 0; at < limit; at += BLOCK) {
      long block = (from + at) / BLOCK;
      if (sums.isKnown(block)) {
        bytes.limit(Math.min(limit, at + BLOCK)).position(at);
        checkSum(block, paddedSum(bytes));
      }
    }
    bytes.limit(limit).position(0);
  }

  /** Fails with CORRUPT if a block that is about to be changed in part has a wrong checksum. */
  void verifyBlock(ObjectBytes open, long block, long size) throws IOException, Outcome {
    if (block * BLOCK < size && sums.isKnown(block)) {
      checkSum(block, readSum(open, block));
    }
  }

  /**
   * The blocks of a range that do not match their checksums, or that the disk cannot read. Missing
   * bytes count as zeros. {@code unchecked} gets each block that has no checksum, unless it may be
   * a hole.
   */
  List<Long> wrong(ObjectBytes open, long offset, int length, Visitor unchecked)
      throws IOException, Outcome {
    List<Long> wrong = new ArrayList<>();
    ByteBuffer chunk = buffers.take(length);
    try {
      try {
        open.read(chunk.limit(length), offset);
      } catch (BadSector _) {
        return wrongByHalves(open, offset, length, unchecked);
      }
      int end = chunk.position();
      for (int at = 0; at < length; at += BLOCK) {
        chunk.limit(Math.max(at, Math.min(end, at + BLOCK))).position(at);
        long block = (offset + at) / BLOCK;
        if (!sums.isKnown(block) && !chunk.equals(ZEROS.slice(0, chunk.remaining()))) {
          unchecked.onBlock(block, chunk);
        } else if (isWrong(block, chunk)) {
          wrong.add(block);
        }
      }
      return wrong;
    } finally {
      buffers.give(chunk);
    }
  }

  /** For a range with bad sectors. They are known by now, so the disk does not try them again. */
  private List<Long> wrongByHalves(ObjectBytes open, long offset, int length, Visitor unchecked)
      throws IOException, Outcome {
    int half = (int) BlockSums.blocks(length) / 2 * BLOCK;
    if (half == 0) {
      return List.of(offset / BLOCK);
    }
    List<Long> wrong = new ArrayList<>(wrong(open, offset, half, unchecked));
    wrong.addAll(wrong(open, offset + half, length - half, unchecked));
    return wrong;
  }

  /** Reads into {@code chunk}. Returns whether all is zero, and not just because of damage. */
  boolean areSoundZeros(ObjectBytes open, ByteBuffer chunk, long offset)
      throws IOException, Outcome {
    try {
      open.read(chunk, offset);
    } catch (BadSector _) {
      return false;
    }
    for (int at = 0; at < chunk.position(); ) {
      long block = (offset + at) / BLOCK;
      int count = (int) Math.min(chunk.position() - at, BLOCK - (offset + at) % BLOCK);
      boolean expected =
          !sums.isKnown(block)
              || sums.sum(block) == (count < BLOCK ? readSum(open, block) : ZERO_BLOCK_SUM);
      if (!expected || !chunk.slice(at, count).equals(ZEROS.slice(0, count))) {
        return false;
      }
      at += count;
    }
    return true;
  }

  /** Whether the checksum of this block is known, and that of these bytes is another one. */
  boolean isWrong(long block, ByteBuffer bytes) throws IOException, Outcome {
    return sums.isKnown(block) && paddedSum(bytes) != sums.sum(block);
  }

  /** Whether zeros match all known checksums in the group of this block. */
  boolean expectsZerosInGroup(long block) throws IOException, Outcome {
    return sums.groupHasOnly(block, ZERO_BLOCK_SUM);
  }

  private void checkSum(long block, int found) throws IOException, Outcome {
    int expected = sums.sum(block);
    if (found != expected) {
      onCorrupt.accept(block);
      throw new Outcome(
          ErrorCode.CORRUPT,
          String.format(
              Locale.ROOT,
              "object %s is corrupt at offset %d: CRC32C %08x, expected %08x",
              key,
              block * BLOCK,
              found,
              expected));
    }
  }

  /** Keeps the checksum of these bytes if none is known for their block. */
  void learn(long block, ByteBuffer bytes) throws IOException, Outcome {
    if (!sums.isKnown(block)) {
      sums.put(block, paddedSum(bytes.duplicate()));
    }
  }

  /** Computes the checksum of a partly changed block from the file. */
  void updateFromFile(ObjectBytes open, long block) throws IOException, Outcome {
    sums.put(block, readSum(open, block));
  }

  private int readSum(ObjectBytes open, long block) throws IOException {
    ByteBuffer buffer = blockBuffer;
    buffer.clear();
    open.read(buffer, block * BLOCK);
    return paddedSum(buffer.flip());
  }

  /** The checksum of the bytes, filled up with zeros to a whole block. */
  static int paddedSum(ByteBuffer bytes) {
    int missing = BLOCK - bytes.remaining();
    if (missing == BLOCK) {
      return ZERO_BLOCK_SUM;
    }
    CRC32C crc = new CRC32C();
    crc.update(bytes);
    crc.update(ZEROS.duplicate().limit(missing));
    return (int) crc.getValue();
  }

  /** Reads some bytes at an offset. Returns a negative number at the end. */
  interface Source {
    int read(ByteBuffer target, long offset) throws IOException;
  }

  /** What else happens to each block that is hashed. */
  interface Visitor {
    void onBlock(long block, ByteBuffer bytes) throws IOException, Outcome;
  }

  /** Hashes each block. The last block is not filled up with zeros. */
  BlockHashes hash(Source source, long sourceSize, long offset, int blocks, Visitor visitor)
      throws IOException, Outcome {
    long end = Math.min(sourceSize, offset + (long) blocks * BLOCK);
    int count = offset >= end ? 0 : (int) (BlockSums.blocks(end) - offset / BLOCK);
    BlockHashes result = new BlockHashes(count);
    ByteBuffer chunk = buffers.take(CHUNK);
    try {
      for (long at = offset; at < end; at += CHUNK) {
        chunk.clear().limit((int) Math.min(CHUNK, end - at));
        while (chunk.hasRemaining() && source.read(chunk, at + chunk.position()) >= 0) {}
        chunk.flip();
        int read = chunk.limit();
        for (int i = 0; i < read; i += BLOCK) {
          chunk.limit(Math.min(read, i + BLOCK)).position(i);
          long block = (at + i) / BLOCK;
          visitor.onBlock(block, chunk);
          result.add(chunk);
        }
      }
      return result;
    } finally {
      buffers.give(chunk);
    }
  }
}
