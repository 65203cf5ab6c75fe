package io.lockstep.storage.files;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.wire.Convert;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import jnr.ffi.LastError;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Runtime;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Finds and makes holes in a file with lseek(2), SEEK_DATA and SEEK_HOLE, and with fallocate(2),
 * for which the JDK has no call. If these are missing, all of a file counts as data. That is so in
 * the simulator's filesystem and on disks that do not support holes. Immutable.
 */
public final class Holes {
  /** The system calls. Offsets are 64 bits. */
  public interface LibC {
    int open(String path, int flags);

    long lseek(int fd, long offset, int whence);

    int fallocate(int fd, int mode, long offset, long length);

    int ioctl(int fd, long request, byte[] argument);

    int posix_fadvise(int fd, long offset, long length, int advice);

    /** With exactly six numbers, jnr-ffi's stub for x86-64 would pass a wrong sixth. */
    long mmap(
        long address, long length, int protection, int flags, int fd, long offset, int unused);

    int mincore(long address, long length, byte[] pages);

    int munmap(long address, long length);

    int close(int fd);
  }

  /** No data follows the offset. */
  public static final long NONE = -1;

  /** Limit of data ranges that are counted in a file. All after them counts as data. */
  private static final int RANGES_MAX = 1_000;

  private static final int READ_ONLY = 0;
  private static final int READ_WRITE = 2;
  private static final int CLOSE_ON_EXEC = 02000000;
  private static final int SEEK_DATA = 3;
  private static final int SEEK_HOLE = 4;
  private static final int KEEP_SIZE = 1;
  private static final int PUNCH_HOLE = 2;

  private static final Logger LOG = LoggerFactory.getLogger(Holes.class);

  /** Loaded at first use, which takes a while: see {@link #prepare}. */
  private static final class Calls {
    private static final @Nullable LibC LIBC = load();

    private static @Nullable LibC load() {
      try {
        return LibraryLoader.create(LibC.class).failImmediately().load("c");
      } catch (UnsatisfiedLinkError e) {
        LOG.warn("holes of sparse files count as data: no system calls: {}", e.getMessage());
        return null;
      }
    }
  }

  private Holes() {}

  /** Loads the system calls, so that no disk agent waits for them later. */
  public static void prepare() {
    if (Calls.LIBC == null) {
      LOG.debug("no system calls");
    }
  }

  /**
   * Returns the first offset from {@code offset} on that holds data, or {@link #NONE}. With {@code
   * hole}, returns the first that is in a hole, or {@code size}.
   */
  public static long next(Path path, long size, long offset, boolean hole) throws IOException {
    if (offset >= size) {
      return hole ? offset : NONE;
    }
    LibC libc = calls(path);
    if (libc == null) {
      return hole ? size : offset;
    }
    int fd = open(libc, path);
    try {
      return next(libc, fd, size, offset, hole);
    } finally {
      libc.close(fd);
    }
  }

  /** The total size of the blocks that hold data, from {@code offset} on. */
  public static long dataBytes(Path path, long offset, long size) throws IOException {
    LibC libc = size == 0 ? null : calls(path);
    if (libc == null) {
      return Convert.wholeBlocks(size) - offset;
    }
    int fd = open(libc, path);
    try {
      long bytes = 0;
      long counted = offset;
      for (int ranges = 0; ranges < RANGES_MAX; ranges++) {
        long from = next(libc, fd, size, counted, false);
        if (from == NONE) {
          return bytes;
        }
        counted = Convert.wholeBlocks(next(libc, fd, size, from, true));
        bytes += counted - (from - from % Limits.BLOCK_BYTES);
        if (counted >= size) {
          return bytes;
        }
      }
      return bytes + Convert.wholeBlocks(size) - counted;
    } finally {
      libc.close(fd);
    }
  }

  /** Returns the space of [from, to) to the disk, if possible. The bytes are zero already. */
  public static void punch(Path path, long from, long to) {
    LibC libc = from < to ? calls(path) : null;
    int fd = libc == null ? -1 : libc.open(path.toString(), READ_WRITE | CLOSE_ON_EXEC);
    if (fd >= 0) {
      libc.fallocate(fd, KEEP_SIZE | PUNCH_HOLE, from, to - from);
      libc.close(fd);
    }
  }

  /**
   * Gives the ranges blocks, if the disk supports that. Changes neither bytes nor size. False if
   * the disk is full.
   */
  public static boolean tryPreallocate(Path path, List<Range> ranges) throws IOException {
    LibC libc = calls(path);
    if (libc == null) {
      return true;
    }
    int fd = libc.open(path.toString(), READ_WRITE | CLOSE_ON_EXEC);
    if (fd < 0) {
      throw new IOException(path + ": error " + errno() + " of open(2)");
    }
    try {
      for (Range range : ranges) {
        if (libc.fallocate(fd, KEEP_SIZE, range.offset(), range.length()) != 0) {
          int errno = errno();
          if (errno == ErrorCodes.EOPNOTSUPP()) {
            return true;
          } else if (errno == ErrorCodes.ENOSPC() || errno == ErrorCodes.EDQUOT()) {
            return false;
          }
          throw new IOException(path + ": error " + errno + " of fallocate(2)");
        }
      }
      return true;
    } finally {
      libc.close(fd);
    }
  }

  /** Whether any of the ranges holds data, or preallocated blocks. */
  public static boolean hasData(Path path, List<Range> ranges) throws IOException {
    long size = Files.size(path);
    LibC libc = calls(path);
    if (libc == null) {
      return ranges.stream().anyMatch(range -> range.offset() < Math.min(size, range.end()));
    }
    int fd = open(libc, path);
    try {
      for (Range range : ranges) {
        long data = next(libc, fd, size, range.offset(), false);
        if ((data != NONE && data < range.end())
            || hasExtent(libc, fd, range.narrowedTo(0, size))) {
          return true;
        }
      }
      return false;
    } finally {
      libc.close(fd);
    }
  }

  /** Returns the space of the ranges to the disk. Skips what has none. */
  public static void punchData(Path path, List<Range> ranges) throws IOException {
    LibC libc = calls(path);
    int fd = libc == null ? -1 : libc.open(path.toString(), READ_WRITE | CLOSE_ON_EXEC);
    if (fd < 0) {
      return;
    }
    try {
      long size = Convert.wholeBlocks(Files.size(path));
      for (Range range : ranges) {
        long end = Math.min(size, range.end());
        long data = next(libc, fd, end, range.offset(), false);
        if ((data != NONE && data < end) || hasExtent(libc, fd, range.narrowedTo(0, size))) {
          libc.fallocate(fd, KEEP_SIZE | PUNCH_HOLE, range.offset(), end - range.offset());
        }
      }
    } finally {
      libc.close(fd);
    }
  }

  public static @Nullable LibC calls(Path path) {
    return path.getFileSystem().equals(FileSystems.getDefault()) ? Calls.LIBC : null;
  }

  static int open(LibC libc, Path path) throws IOException {
    int fd = libc.open(path.toString(), READ_ONLY | CLOSE_ON_EXEC);
    if (fd < 0) {
      throw new IOException(path + ": error " + errno() + " of open(2)");
    }
    return fd;
  }

  static long next(LibC libc, int fd, long size, long offset, boolean hole) throws IOException {
    if (offset >= size) {
      return hole ? size : NONE;
    }
    long found = libc.lseek(fd, offset, hole ? SEEK_HOLE : SEEK_DATA);
    if (found >= 0) {
      return hole ? Math.min(found, size) : found;
    }
    int errno = errno();
    if (errno == ErrorCodes.ENXIO()) {
      return hole ? size : NONE;
    } else if (errno == ErrorCodes.EINVAL()) {
      return hole ? size : offset;
    }
    throw new IOException("error " + errno + " of lseek(2)");
  }

  static int errno() {
    return LastError.getLastError(Runtime.getSystemRuntime());
  }

  /** Whether the range has blocks on the disk. lseek(2) takes preallocated ones for a hole. */
  private static boolean hasExtent(LibC libc, int fd, Range range) {
    Fiemap map = new Fiemap(range, 1);
    return !range.isEmpty() && libc.ioctl(fd, Fiemap.IOCTL, map.bytes()) == 0 && map.count() > 0;
  }
}
