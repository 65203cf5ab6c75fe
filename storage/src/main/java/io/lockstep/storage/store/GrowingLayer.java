package io.lockstep.storage.store;

import io.lockstep.core.Check;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.storage.files.ObjectFile;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.rows.Family;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.NavigableMap;

/**
 * A new layer into which {@link Relocation relocations} write blocks, in rising order. No map names
 * those blocks at first, so sweeps leave the layer alone until it is closed (I12). A daemon has one
 * such layer at a time.
 *
 * <p>Confined to one thread at a time.
 */
public final class GrowingLayer implements AutoCloseable {
  private static final int COMPARED_BYTES = 32 * Limits.BLOCK_BYTES;

  private final Layers layers;
  private final Family family;

  /** The file is made by the first write. */
  private long number = BlockMap.HOLE;

  private long endBytes;

  public GrowingLayer(Layers layers, Family family) {
    this.layers = layers;
    this.family = family;
  }

  Layers layers() {
    return layers;
  }

  Family family() {
    return family;
  }

  long number() {
    return number;
  }

  /**
   * Makes these bytes durable, and reads them back from the disk. The rest of the range stays a
   * hole. Blocks.
   *
   * @param parts by offset
   */
  void append(Range range, NavigableMap<Long, ByteBuffer> parts) throws IOException {
    Check.that(range.offset() >= endBytes, "layer %x has the bytes %s already", number, range);
    endBytes = range.end();
    if (number == BlockMap.HOLE) {
      number = layers.newNumber();
      layers.setGrowing(number);
      DurableFiles.sync(Files.createFile(path()).getParent());
    }
    // This fails if the layer has gone with its family, where opening it would make a new one.
    long sizeBytes = Files.size(path());
    ObjectFile file = ObjectFile.open(path());
    try {
      file.truncate(Math.max(sizeBytes, range.end()));
      for (Map.Entry<Long, ByteBuffer> part : parts.entrySet()) {
        file.write(part.getValue().duplicate(), part.getKey());
      }
      file.sync(false);
      layers.rules().dropCleanPages(path(), Regions.of(range.offset(), range.end()));
      for (Map.Entry<Long, ByteBuffer> part : parts.entrySet()) {
        compare(file, part.getKey(), part.getValue());
      }
    } finally {
      file.letGo();
    }
  }

  private void compare(ObjectFile file, long offset, ByteBuffer written) throws IOException {
    ByteBuffer found = ByteBuffer.allocate(Math.min(COMPARED_BYTES, written.limit()));
    for (int at = 0; at < written.limit(); at += COMPARED_BYTES) {
      int length = Math.min(COMPARED_BYTES, written.limit() - at);
      file.read(found.clear().limit(length), offset + at);
      if (!found.flip().equals(written.slice(at, length))) {
        throw new IOException(path() + " has other bytes than were written at " + (offset + at));
      }
    }
  }

  private Path path() {
    return layers.path(family, number);
  }

  /** Every map that names the layer must be stored by now, or belong to a stopped object. */
  @Override
  public void close() {
    if (number != BlockMap.HOLE) {
      // As after a shared range, a sweep that has read the maps before now must read them again.
      layers.sharedRanges().begin(family);
      layers.setGrowing(BlockMap.HOLE);
      layers.sharedRanges().end(family);
      layers.onReleased(family);
    }
  }
}
