package io.lockstep.storage.store;

import io.lockstep.core.Range;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lists the ranges of files that have blocks on the disk, up to a number of ranges in all. The
 * result is for counting space: no byte is read or dropped because of it. Confined to its maker.
 */
final class FileExtents implements AutoCloseable {
  private static final long FS_IOC_FIEMAP = 0xC020660BL;
  private static final int UNWRITTEN = 0x800;
  private static final int EXTENTS_AT_ONCE = 32;

  // struct fiemap
  private static final int HEADER_BYTES = 32;
  private static final int FM_LENGTH = 8;
  private static final int FM_MAPPED_EXTENTS = 20;
  private static final int FM_EXTENT_COUNT = 24;

  // struct fiemap_extent
  private static final int EXTENT_BYTES = 56;
  private static final int FE_LENGTH = 16;
  private static final int FE_FLAGS = 40;

  private int rangesLeft;
  private @Nullable Path opened;
  private int fd;

  FileExtents(int rangesMax) {
    rangesLeft = rangesMax;
  }

  /** Whether ranges may have been left out. */
  boolean isExhausted() {
    return rangesLeft <= 0;
  }

  /**
   * Asks with FIEMAP, which looks at this range only, and waits for no write. Returns false if the
   * disk lacks it.
   *
   * @param unwritten whether preallocated blocks count. Written ones look the same until they are
   *     synced
   */
  boolean tryMap(Path file, Range range, boolean unwritten, Consumer<Range> found)
      throws IOException {
    Holes.LibC libc = open(file);
    if (libc == null) {
      return false;
    }
    long at = range.offset();
    int count = EXTENTS_AT_ONCE;
    while (count == EXTENTS_AT_ONCE && at < range.end() && !isExhausted()) {
      byte[] bytes = new byte[HEADER_BYTES + EXTENTS_AT_ONCE * EXTENT_BYTES];
      ByteBuffer map = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
      map.putLong(0, at)
          .putLong(FM_LENGTH, range.end() - at)
          .putInt(FM_EXTENT_COUNT, EXTENTS_AT_ONCE);
      if (libc.ioctl(fd, FS_IOC_FIEMAP, bytes) != 0) {
        return false;
      }
      count = map.getInt(FM_MAPPED_EXTENTS);
      rangesLeft -= count;
      for (int i = 0; i < count; i++) {
        int extent = HEADER_BYTES + i * EXTENT_BYTES;
        long offset = map.getLong(extent);
        at = offset + map.getLong(extent + FE_LENGTH);
        if (unwritten || (map.getInt(extent + FE_FLAGS) & UNWRITTEN) == 0) {
          found.accept(range.narrowedTo(offset, at).blocks());
        }
      }
    }
    return true;
  }

  /** Whether FIEMAP finds blocks in the range. lseek(2) takes preallocated ones for a hole. */
  static boolean hasAny(Holes.LibC libc, int fd, Range range) {
    byte[] bytes = new byte[HEADER_BYTES + EXTENT_BYTES];
    ByteBuffer map = ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
    map.putLong(0, range.offset()).putLong(FM_LENGTH, range.length()).putInt(FM_EXTENT_COUNT, 1);
    return !range.isEmpty()
        && libc.ioctl(fd, FS_IOC_FIEMAP, bytes) == 0
        && map.getInt(FM_MAPPED_EXTENTS) > 0;
  }

  /** Asks with lseek(2), which may look far beyond the range, and on ZFS waits for a sync. */
  void seek(Path file, Range range, Consumer<Range> found) throws IOException {
    Holes.LibC libc = open(file);
    if (libc == null) {
      found.accept(range);
      return;
    }
    for (long at = range.offset(); !isExhausted(); rangesLeft--) {
      long data = Holes.next(libc, fd, range.end(), at, /* hole= */ false);
      if (data == Holes.NONE || data >= range.end()) {
        return;
      }
      at = Convert.wholeBlocks(Holes.next(libc, fd, range.end(), data, /* hole= */ true));
      found.accept(new Range(data, at).blocks());
    }
  }

  private Holes.@Nullable LibC open(Path file) throws IOException {
    Holes.LibC libc = Holes.calls(file);
    if (libc != null && !file.equals(opened)) {
      close();
      fd = Holes.open(libc, file);
      opened = file;
    }
    return libc;
  }

  @Override
  public void close() {
    if (opened != null) {
      Holes.calls(opened).close(fd);
      opened = null;
    }
  }
}
