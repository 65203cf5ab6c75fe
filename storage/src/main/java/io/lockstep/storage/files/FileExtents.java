package io.lockstep.storage.files;

import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.core.Range;
import io.lockstep.linux.LibC;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Lists the ranges of files that have blocks on the disk, up to a number of ranges in all. The
 * result is for counting space: no byte is read or dropped because of it. Confined to its maker.
 */
public final class FileExtents implements AutoCloseable {
  private static final int EXTENTS_AT_ONCE = 32;

  private int rangesLeft;
  private @Nullable Path opened;
  private int fd;

  public FileExtents(int rangesMax) {
    rangesLeft = rangesMax;
  }

  /** Whether ranges may have been left out. */
  public boolean isExhausted() {
    return rangesLeft <= 0;
  }

  /**
   * Asks with FIEMAP, which looks at this range only, and waits for no write. Returns false if the
   * disk lacks it.
   *
   * @param unwritten whether preallocated blocks count. Written ones look the same until they are
   *     synced
   */
  public boolean tryMap(Path file, Range range, boolean unwritten, Consumer<Range> found)
      throws IOException {
    if (!tryOpen(file)) {
      return false;
    }
    long at = range.offset();
    int count = EXTENTS_AT_ONCE;
    while (count == EXTENTS_AT_ONCE && at < range.end() && !isExhausted()) {
      Fiemap map = new Fiemap(new Range(at, range.end()), EXTENTS_AT_ONCE);
      if (FILES.ioctl(fd, Fiemap.IOCTL, map.bytes()) != 0) {
        return false;
      }
      count = map.count();
      rangesLeft -= count;
      for (int i = 0; i < count; i++) {
        Range extent = map.extent(i);
        at = extent.end();
        if (unwritten || !map.isUnwritten(i)) {
          found.accept(range.narrowedTo(extent.offset(), at).blocks());
        }
      }
    }
    return true;
  }

  /** Asks with lseek(2), which may look far beyond the range, and on ZFS waits for a sync. */
  public void seek(Path file, Range range, Consumer<Range> found) throws IOException {
    if (!tryOpen(file)) {
      found.accept(range);
      return;
    }
    for (long at = range.offset(); !isExhausted(); rangesLeft--) {
      long data = Holes.next(fd, range.end(), at, /* hole= */ false);
      if (data == Holes.NONE || data >= range.end()) {
        return;
      }
      at = Convert.wholeBlocks(Holes.next(fd, range.end(), data, /* hole= */ true));
      found.accept(new Range(data, at).blocks());
    }
  }

  /** False in the simulator. */
  private boolean tryOpen(Path file) throws IOException {
    if (!LibC.reaches(file)) {
      return false;
    }
    if (!file.equals(opened)) {
      close();
      fd = Holes.open(file);
      opened = file;
    }
    return true;
  }

  @Override
  public void close() {
    if (opened != null) {
      FILES.close(fd);
      opened = null;
    }
  }
}
