package io.lockstep.storage.files;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDONLY;
import static io.lockstep.linux.Constants.O_RDWR;
import static io.lockstep.linux.Constants.SEEK_DATA;
import static io.lockstep.linux.Constants.SEEK_HOLE;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.linux.Errno;
import io.lockstep.linux.FailedCall;
import io.lockstep.linux.LibC;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Finds and makes holes in a file with lseek(2), SEEK_DATA and SEEK_HOLE, and with fallocate(2),
 * for which the JDK has no call. In the simulator's filesystem, and on disks that do not support
 * holes, all of a file counts as data. Immutable.
 */
public final class Holes {
  /** No data follows the offset. */
  public static final long NONE = -1;

  /** Limit of data ranges that are counted in a file. All after them counts as data. */
  private static final int RANGES_MAX = 1_000;

  private static final int KEEP_SIZE = 1;
  private static final int PUNCH_HOLE = 2;

  private Holes() {}

  /**
   * Returns the first offset from {@code offset} on that holds data, or {@link #NONE}. With {@code
   * hole}, returns the first that is in a hole, or {@code size}.
   */
  public static long next(Path path, long size, long offset, boolean hole) throws IOException {
    if (offset >= size) {
      return hole ? offset : NONE;
    }
    if (!LibC.reaches(path)) {
      return hole ? size : offset;
    }
    int fd = open(path);
    try {
      return next(fd, size, offset, hole);
    } finally {
      FILES.close(fd);
    }
  }

  /** The total size of the blocks that hold data, from {@code offset} on. */
  public static long dataBytes(Path path, long offset, long size) throws IOException {
    if (size == 0 || !LibC.reaches(path)) {
      return Convert.wholeBlocks(size) - offset;
    }
    int fd = open(path);
    try {
      long bytes = 0;
      long counted = offset;
      for (int ranges = 0; ranges < RANGES_MAX; ranges++) {
        long from = next(fd, size, counted, false);
        if (from == NONE) {
          return bytes;
        }
        counted = Convert.wholeBlocks(next(fd, size, from, true));
        bytes += counted - (from - from % Limits.BLOCK_BYTES);
        if (counted >= size) {
          return bytes;
        }
      }
      return bytes + Convert.wholeBlocks(size) - counted;
    } finally {
      FILES.close(fd);
    }
  }

  /** Returns the space of [from, to) to the disk, if possible. The bytes are zero already. */
  public static void punch(Path path, long from, long to) {
    int fd = from < to && LibC.reaches(path) ? FILES.open(path.toString(), O_RDWR | O_CLOEXEC) : -1;
    if (fd >= 0) {
      FILES.fallocate(fd, KEEP_SIZE | PUNCH_HOLE, from, to - from);
      FILES.close(fd);
    }
  }

  /**
   * Gives the ranges blocks, if the disk supports that. Changes neither bytes nor size. False if
   * the disk is full.
   */
  public static boolean tryPreallocate(Path path, List<Range> ranges) throws IOException {
    if (!LibC.reaches(path)) {
      return true;
    }
    int fd = check(FILES.open(path.toString(), O_RDWR | O_CLOEXEC), path);
    try {
      for (Range range : ranges) {
        if (FILES.fallocate(fd, KEEP_SIZE, range.offset(), range.length()) != 0) {
          int errno = Errno.last();
          if (errno == ErrorCodes.EOPNOTSUPP()) {
            return true;
          } else if (errno == ErrorCodes.ENOSPC() || errno == ErrorCodes.EDQUOT()) {
            return false;
          }
          throw FailedCall.last(path);
        }
      }
      return true;
    } finally {
      FILES.close(fd);
    }
  }

  /** Whether any of the ranges holds data, or preallocated blocks. */
  public static boolean hasData(Path path, List<Range> ranges) throws IOException {
    long size = Files.size(path);
    if (!LibC.reaches(path)) {
      return ranges.stream().anyMatch(range -> range.offset() < Math.min(size, range.end()));
    }
    int fd = open(path);
    try {
      for (Range range : ranges) {
        long data = next(fd, size, range.offset(), false);
        if ((data != NONE && data < range.end()) || hasExtent(fd, range.narrowedTo(0, size))) {
          return true;
        }
      }
      return false;
    } finally {
      FILES.close(fd);
    }
  }

  /** Returns the space of the ranges to the disk. Skips what has none. */
  public static void punchData(Path path, List<Range> ranges) throws IOException {
    int fd = LibC.reaches(path) ? FILES.open(path.toString(), O_RDWR | O_CLOEXEC) : -1;
    if (fd < 0) {
      return;
    }
    try {
      long size = Convert.wholeBlocks(Files.size(path));
      for (Range range : ranges) {
        long end = Math.min(size, range.end());
        long data = next(fd, end, range.offset(), false);
        if ((data != NONE && data < end) || hasExtent(fd, range.narrowedTo(0, size))) {
          FILES.fallocate(fd, KEEP_SIZE | PUNCH_HOLE, range.offset(), end - range.offset());
        }
      }
    } finally {
      FILES.close(fd);
    }
  }

  /** Returns a descriptor for reading. */
  static int open(Path path) throws FailedCall {
    return check(FILES.open(path.toString(), O_RDONLY | O_CLOEXEC), path);
  }

  static long next(int fd, long size, long offset, boolean hole) throws IOException {
    if (offset >= size) {
      return hole ? size : NONE;
    }
    long found = FILES.lseek(fd, offset, hole ? SEEK_HOLE : SEEK_DATA);
    if (found >= 0) {
      return hole ? Math.min(found, size) : found;
    }
    int errno = Errno.last();
    if (errno == ErrorCodes.ENXIO()) {
      return hole ? size : NONE;
    } else if (errno == ErrorCodes.EINVAL()) {
      return hole ? size : offset;
    }
    throw FailedCall.last("lseek(2)");
  }

  /** Whether the range has blocks on the disk. lseek(2) takes preallocated ones for a hole. */
  private static boolean hasExtent(int fd, Range range) {
    Fiemap map = new Fiemap(range, 1);
    return !range.isEmpty() && FILES.ioctl(fd, Fiemap.IOCTL, map.bytes()) == 0 && map.count() > 0;
  }
}
