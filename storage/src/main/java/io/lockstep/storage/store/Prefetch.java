package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Brings what a read needs into the caches of the kernel and the database, and throws the result
 * away. So it may run on any thread, beside any change: the read itself comes later, on the disk
 * agent. Immutable.
 */
public final class Prefetch implements Runnable {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  /** All threads read into this, and nobody looks. */
  private static final ByteBuffer DISCARDED =
      ByteBuffer.allocateDirect(Limits.PAYLOAD_BYTES_MAX + BLOCK);

  private record Part(Path file, Range bytes) {}

  private final ReplicaDb db;
  private final ObjectKey key;
  private final List<Part> parts;
  private final boolean withMarks;

  private Prefetch(ReplicaDb db, ObjectKey key, List<Part> parts, boolean withMarks) {
    this.db = db;
    this.key = key;
    this.parts = parts;
    this.withMarks = withMarks;
  }

  /** Null if reading these bytes needs no disk. Called on the agent of the table. */
  public static @Nullable Prefetch of(ObjectTable table, ObjectKey key, long offset, int length)
      throws IOException {
    StoredObject object = table.loaded(key);
    long size = object == null ? Limits.FILE_BYTES_MAX : object.sizeBytes();
    if (offset >= size || length == 0) {
      return null;
    }
    Range bytes = new Range(offset - offset % BLOCK, Math.min(size, offset + length));
    if (object == null) {
      return new Prefetch(table.db(), key, List.of(new Part(table.path(key), bytes)), true);
    }
    List<Part> parts = parts(object.backing(), table.layers(), bytes);
    // For a closed file, even the question could wait for the disk.
    boolean cached =
        object.backing().isOpen()
            && parts.stream().allMatch(part -> PageCache.holds(part.file, part.bytes));
    return cached ? null : new Prefetch(table.db(), key, parts, false);
  }

  private static List<Part> parts(ObjectBacking object, Layers layers, Range bytes)
      throws IOException {
    BlockMap map = object.map();
    if (map == null) {
      return List.of(new Part(object.path(), bytes));
    }
    List<Part> parts = new ArrayList<>();
    for (BlockMap.Run run : map.runs(bytes.offset() / BLOCK, BlockSums.blocks(bytes.end()))) {
      if (run.layer() != BlockMap.HOLE) {
        Path file =
            run.layer() == map.head() ? object.path() : layers.path(map.family(), run.layer());
        parts.add(new Part(file, run.bytes()));
      }
    }
    return parts;
  }

  @Override
  public void run() {
    try {
      if (withMarks) {
        db.marks(key);
      }
      for (Part part : parts) {
        db.sums(key, (int) (part.bytes.offset() / BLOCK / BlockSums.GROUP_BLOCKS));
        try (FileChannel file = FileChannel.open(part.file, StandardOpenOption.READ)) {
          file.read(DISCARDED.slice(0, (int) part.bytes.length()), part.bytes.offset());
        }
      }
    } catch (IOException | Outcome e) {
      // If the object has not just changed, the read itself meets the same failure, and reports it.
    }
  }
}
