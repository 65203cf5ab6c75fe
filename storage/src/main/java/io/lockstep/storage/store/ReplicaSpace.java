package io.lockstep.storage.store;

import io.lockstep.core.Outcome;
import io.lockstep.storage.marks.ObjectMarks;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import jnr.ffi.LibraryLoader;

/**
 * Adds up, page by page, what the objects of a replica take on the disk. Holes do not count, and
 * shared blocks count once. The replica changes meanwhile, so the sum is an estimate. Confined to
 * one thread at a time.
 */
public final class ReplicaSpace {
  /**
   * The JDK does not tell a file's blocks. The result of statx(2) has one layout on all machines.
   */
  public interface LibC {
    int statx(int directory, String path, int flags, int mask, byte[] result);
  }

  private static final int AT_FDCWD = -100;
  private static final int STATX_BLOCKS = 0x400;
  private static final int STATX_BYTES = 256;
  private static final int STX_BLOCKS_OFFSET = 48;
  private static final int SECTOR_BYTES = 512;

  private static final int PAGE_OBJECTS = 256;

  /** Up to this size, an object counts by its record, without a look at its file. */
  private static final long SMALL_BYTES_MAX = 256 << 10;

  /** Loaded at first use. */
  private static final class Calls {
    static final LibC LIBC = LibraryLoader.create(LibC.class).load("c");
  }

  private final Layers layers;
  private final ReplicaDirectory directories;
  private final long set;
  private long cursor;
  private long bytes;

  public ReplicaSpace(Layers layers, ReplicaDirectory directories, long set) {
    this.layers = layers;
    this.directories = directories;
    this.set = set;
  }

  public long bytes() {
    return bytes;
  }

  /** Counts the next objects. Blocks. Returns true after the last one. */
  public boolean step() throws IOException, Outcome {
    Map<ObjectKey, ObjectMarks> page = new LinkedHashMap<>();
    layers
        .db()
        .scan(
            set,
            cursor,
            false,
            (key, marks) -> {
              page.put(key, marks);
              return page.size() < PAGE_OBJECTS;
            });
    for (Map.Entry<ObjectKey, ObjectMarks> each : page.entrySet()) {
      count(each.getKey(), each.getValue());
    }
    return page.size() < PAGE_OBJECTS;
  }

  private void count(ObjectKey key, ObjectMarks marks) throws IOException {
    cursor = key.inode();
    boolean small = marks.isSettled() && marks.size() <= SMALL_BYTES_MAX;
    bytes += small ? Convert.wholeBlocks(marks.size()) : allocatedBytes(directories.object(key));
    BlockMap map = BlockMap.load(layers.db(), key);
    if (map != null && layers.db().relatives(map.family(), 1).contains(key)) {
      for (long layer : ReplicaDirectory.numbers(layers.directory(map.family()))) {
        bytes += allocatedBytes(layers.path(map.family(), layer));
      }
    }
  }

  /** 0 if the file is gone. */
  static long allocatedBytes(Path file) throws IOException {
    byte[] result = new byte[STATX_BYTES];
    try {
      if (Calls.LIBC.statx(AT_FDCWD, file.toString(), 0, STATX_BLOCKS, result) != 0) {
        return Files.exists(file) ? Files.size(file) : 0;
      }
    } catch (LinkageError e) {
      throw new IOException("statx(2) cannot be called: " + e.getMessage(), e);
    }
    return SECTOR_BYTES
        * ByteBuffer.wrap(result).order(ByteOrder.nativeOrder()).getLong(STX_BLOCKS_OFFSET);
  }
}
