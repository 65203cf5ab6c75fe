package io.lockstep.storage.store;

import io.lockstep.core.Range;
import io.lockstep.storage.marks.Regions;
import java.io.IOException;
import java.nio.file.Path;

/** Has the kernel forget cached pages, for which the JDK has no call. Immutable. */
final class PageCache {
  private static final int DONT_NEED = 4;

  /** The kernel keeps a folio that a range covers only in part. */
  private static final long FOLIO_BYTES_MAX = 2 << 20;

  private PageCache() {}

  /** Dirty pages stay, so no write that can still reach the disk is lost. */
  static void dropClean(Path file, Regions regions) throws IOException {
    Holes.LibC libc = Holes.calls(file);
    if (libc == null) {
      return;
    }
    int fd = Holes.open(libc, file);
    try {
      for (Range range : regions.alignedTo(FOLIO_BYTES_MAX).ranges()) {
        libc.posix_fadvise(fd, range.offset(), range.length(), DONT_NEED);
      }
    } finally {
      libc.close(fd);
    }
  }
}
