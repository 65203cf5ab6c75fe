package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.storage.files.ObjectBytes;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.rows.LostLayer;
import io.lockstep.storage.store.BlockMap.Run;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The bytes of an object that has a {@link BlockMap}. Reads follow the map. Writes go to the head,
 * which is always as long as the object.
 *
 * <p>A block moves to the head as a whole. Until the map is stored, a crash shows the block where
 * it was before, so a torn write cannot harm its other bytes. What the head has outside its mapped
 * blocks is never read.
 *
 * <p>Confined to the disk agent of the object.
 */
final class LayeredFile implements ObjectBytes {
  private static final int BLOCK = Limits.BLOCK_BYTES;
  private static final byte[] ZEROS = new byte[BLOCK];

  private final ObjectFile head;
  private final BlockMap map;
  private final Layers layers;

  LayeredFile(ObjectFile head, BlockMap map, Layers layers) {
    this.head = head;
    this.map = map;
    this.layers = layers;
  }

  @Override
  public long size() throws IOException {
    return head.size();
  }

  @Override
  public void read(ByteBuffer target, long offset) throws IOException {
    long end = Math.min(size(), offset + target.remaining());
    if (offset >= end) {
      return;
    }
    for (Run run : map.runs(offset / BLOCK, BlockSums.blocks(end))) {
      long from = Math.max(offset, run.bytes().offset());
      int length = (int) (Math.min(end, run.bytes().end()) - from);
      ByteBuffer part = target.slice(target.position(), length);
      if (run.layer() == map.head()) {
        head.read(part, from);
      } else if (run.layer() != BlockMap.HOLE) {
        readFrozen(run, part, from);
      }
      while (part.hasRemaining()) {
        part.put(ZEROS, 0, Math.min(BLOCK, part.remaining()));
      }
      target.position(target.position() + length);
    }
  }

  /** No frozen file stays open, so the number of layers needs no limit. */
  private void readFrozen(Run run, ByteBuffer part, long from) throws IOException {
    Path path = layers.path(map.family(), run.layer());
    long lastBlock = run.bytes().end() - BLOCK;
    try (FileChannel file = FileChannel.open(path, StandardOpenOption.READ)) {
      while (part.hasRemaining() && file.read(part, from + part.position()) >= 0) {}
      // A layer may end inside its last block: the object has grown since.
      if (part.hasRemaining() && file.size() <= lastBlock) {
        throw new LostLayer(path, lastBlock);
      }
    } catch (NoSuchFileException _) {
      throw new LostLayer(path, lastBlock);
    }
  }

  @Override
  public void write(ByteBuffer bytes, long offset) throws IOException {
    long end = offset + bytes.remaining();
    if (end == offset) {
      return;
    }
    long size = fit();
    if (offset % BLOCK != 0) {
      moveToHead(offset / BLOCK);
    }
    if (end % BLOCK != 0 && end < size) {
      moveToHead(end / BLOCK);
    }
    head.write(bytes, offset);
    map.resize(Math.max(size, end));
    map.put(new Run(map.head(), offset / BLOCK, BlockSums.blocks(end)));
  }

  @Override
  public void truncate(long size) throws IOException {
    fit();
    // This may find the disk full, so it comes before anything is cut off.
    moveCutBlock(size);
    head.truncate(size);
    map.resize(size);
  }

  /**
   * Makes the map as long as the head, and returns that size. After a crash, the head may show a
   * truncation that the map has missed. What was cut off must not come back when the object grows.
   */
  long fit() throws IOException {
    long size = size();
    if (layers.rules().fitsMapToHead()) {
      moveCutBlock(size);
      map.resize(size);
    }
    return size;
  }

  /**
   * A failed write may have left the head's length only in memory, and no entry in the map. The
   * length reaches the disk with a byte at the end, which is never read.
   */
  @Override
  public void rewriteUnmappedEnd() throws IOException {
    long last = size() - 1;
    if (last >= 0
        && map.layer(last / BLOCK) != map.head()
        && layers.rules().rewritesUnmappedEnd()) {
      head.write(ByteBuffer.allocate(1), last);
    }
  }

  /** A frozen block cannot lose its end, so a block that the new size cuts moves to the head. */
  private void moveCutBlock(long size) throws IOException {
    boolean cuts = size < map.header().sizeBytes() && size % BLOCK != 0;
    if (cuts && map.isFrozen(map.layer(size / BLOCK))) {
      moveToHead(size / BLOCK);
    }
  }

  private void moveToHead(long block) throws IOException {
    if (map.layer(block) == map.head()) {
      return;
    }
    ByteBuffer bytes = ByteBuffer.allocate(BLOCK);
    read(bytes, block * BLOCK);
    if (bytes.flip().hasRemaining()) {
      head.write(bytes, block * BLOCK);
      map.put(new Run(map.head(), block, block + 1));
    }
  }
}
