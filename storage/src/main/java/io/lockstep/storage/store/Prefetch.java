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

  private static final int STREAM_BYTES_MIN = 128 << 10;
  private static final int STREAM_REQUESTS_MAX = 8;

  /** All threads read into this, and nobody looks. */
  private static final ByteBuffer DISCARDED =
      ByteBuffer.allocateDirect(Limits.PAYLOAD_BYTES_MAX + BLOCK);

  private record Part(Path file, Range bytes) {}

  private final ReplicaDb db;
  private final ObjectKey key;
  private final List<Part> parts;
  private final boolean withRows;

  private Prefetch(ReplicaDb db, ObjectKey key, List<Part> parts, boolean withRows) {
    this.db = db;
    this.key = key;
    this.parts = parts;
    this.withRows = withRows;
  }

  /**
   * Null if the bytes are cached, or the kernel reads ahead for them. Called on the agent of the
   * table.
   */
  public static @Nullable Prefetch of(ObjectTable table, ObjectKey key, long offset, int length)
      throws IOException {
    StoredObject object = table.loaded(key);
    long size = object == null ? Limits.FILE_BYTES_MAX : object.sizeBytes();
    if (offset >= size || length == 0 || table.layers().inline().stat(key) != null) {
      return null;
    }
    Range bytes = new Range(offset - offset % BLOCK, Math.min(size, offset + length));
    if (object == null) {
      return new Prefetch(table.db(), key, List.of(new Part(table.path(key), bytes)), true);
    }
    if (continuesStream(object.backing(), bytes)) {
      return null;
    }
    List<Part> parts = parts(object.backing(), table.layers(), bytes);
    // For a closed file, even the question could wait for the disk.
    boolean cached =
        object.backing().isOpen()
            && parts.stream().allMatch(part -> PageCache.holds(part.file, part.bytes));
    return cached
        ? null
        : new Prefetch(table.db(), key, parts, !object.sums().isLoaded(offset / BLOCK));
  }

  /** A prefetch would only copy a stream once more. Its requests may overtake each other. */
  private static boolean continuesStream(ObjectBacking object, Range bytes) {
    long jump = Math.abs(bytes.offset() - object.swapReadOffset(bytes.offset()));
    return bytes.length() >= STREAM_BYTES_MIN
        && jump > 0
        && jump <= STREAM_REQUESTS_MAX * bytes.length();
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

      for (Part part : parts) {
        if (withRows) {
          db.marks(key);
          db.sums(key, (int) (part.bytes.offset() / BLOCK / BlockSums.GROUP_BLOCKS));
        }
        try (FileChannel file = FileChannel.open(part.file, StandardOpenOption.READ)) {
          file.read(DISCARDED.slice(0, (int) part.bytes.length()), part.bytes.offset());
        }
      }
    } catch (IOException | Outcome e) {
      // If the object has not just changed, the read itself meets the same failure, and reports it.
    }
  }
}
