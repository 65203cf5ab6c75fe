package io.lockstep.storage.files;

import static io.lockstep.linux.FileCalls.FILES;

import com.kenai.jffi.PageManager;
import io.lockstep.core.Range;
import io.lockstep.linux.LibC;
import io.lockstep.storage.marks.Regions;
import java.io.IOException;
import java.nio.file.Path;
import jnr.constants.platform.linux.PosixFadvise;

/**
 * Asks the kernel about cached pages, or has it forget them. The JDK has no calls for that.
 * Immutable.
 */
public final class PageCache {
  private static final int WILL_NEED = PosixFadvise.POSIX_FADV_WILLNEED.intValue();
  private static final int DONT_NEED = PosixFadvise.POSIX_FADV_DONTNEED.intValue();
  private static final int NO_ACCESS = 0;
  private static final int SHARED = 1;
  private static final long MAP_FAILED = -1;

  /** The kernel keeps a folio that a range covers only in part. */
  public static final long FOLIO_BYTES_MAX = 2 << 20;

  private PageCache() {}

  /** All bytes that may share a folio with these. */
  public static Range folios(Range bytes) {
    return new Range(
        bytes.offset() - bytes.offset() % FOLIO_BYTES_MAX,
        bytes.end() + Math.floorMod(-bytes.end(), FOLIO_BYTES_MAX));
  }

  /** Whether all these bytes are cached; false if the kernel does not say. Starts no reading. */
  public static boolean holds(Path file, Range bytes) {
    if (!LibC.reaches(file)) {
      return false;
    }
    long pageBytes = PageManager.getInstance().pageSize();
    long from = bytes.offset() - bytes.offset() % pageBytes;
    long length = bytes.end() - from;
    long address;
    try {
      int fd = Holes.open(file);
      address = FILES.mmap(0, length, NO_ACCESS, SHARED, fd, from, 0);
      FILES.close(fd);
    } catch (IOException _) {
      return false;
    }
    if (address == MAP_FAILED) {
      return false;
    }
    byte[] pages = new byte[(int) ((length - 1) / pageBytes + 1)];
    boolean cached = FILES.mincore(address, length, pages) == 0;
    FILES.munmap(address, length);
    for (byte page : pages) {
      cached &= (page & 1) != 0;
    }
    return cached;
  }

  /** Has the disk begin to read these bytes, and does not wait. A failure shows in their read. */
  public static void request(Path file, Range bytes) {
    if (!LibC.reaches(file)) {
      return;
    }
    try {
      int fd = Holes.open(file);
      FILES.posix_fadvise(fd, bytes.offset(), bytes.length(), WILL_NEED);
      FILES.close(fd);
    } catch (IOException _) {
      // The read reports a lost file, too.
    }
  }

  /** Dirty pages stay, so no write that can still reach the disk is lost. */
  public static void dropClean(Path file, Regions regions) throws IOException {
    if (!LibC.reaches(file)) {
      return;
    }
    int fd = Holes.open(file);
    try {
      for (Range range : regions.alignedTo(FOLIO_BYTES_MAX).ranges()) {
        FILES.posix_fadvise(fd, range.offset(), range.length(), DONT_NEED);
      }
    } finally {
      FILES.close(fd);
    }
  }
}
