package io.lockstep.storage.files;

import com.kenai.jffi.MemoryIO;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import jnr.ffi.LibraryLoader;
import org.jspecify.annotations.Nullable;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Reads what the kernel has cached, and never waits for the disk: preadv2(2) with RWF_NOWAIT. The
 * JDK has no such call, and hides its descriptors. So the files that were read last are open a
 * second time, which also keeps their read-ahead going.
 *
 * <p>Confined to one disk agent.
 */
public final class CachedReads {
  /** The system call. */
  public interface VectorReads {
    long preadv2(int fd, long[] addressAndLength, int count, long offset, int flags);
  }

  public enum Result {
    READ,
    /** The kernel has begun to fetch the bytes, or has failed to. */
    NOT_CACHED,
    /** The file is short or gone, or the system lacks the call. An ordinary read must follow. */
    UNKNOWN
  }

  private static final int OPEN_MAX = 64;
  private static final int NO_WAIT = 8;

  private static final class Call {
    private static final @Nullable VectorReads LIBC = load();

    private static @Nullable VectorReads load() {
      try {
        VectorReads libc =
            LibraryLoader.create(VectorReads.class).searchDefault().failImmediately().load("c");
        // A missing function shows only when it is called.
        libc.preadv2(-1, new long[2], 1, 0, NO_WAIT);
        return libc;
      } catch (UnsatisfiedLinkError _) {
        return null;
      }
    }
  }

  private final Map<Path, Integer> open = new LinkedHashMap<>(16, 0.75f, true);
  private boolean unsupported;

  public CachedReads() {}

  /** Whether the system has the call. The first answer takes a while. */
  public static boolean prepare() {
    return Call.LIBC != null;
  }

  /** Fills a direct buffer. The file stays open until {@link #close}, or until others follow. */
  public Result read(Path file, ByteBuffer target, long offset) {
    if (unsupported || !prepare()) {
      return Result.UNKNOWN;
    }
    int fd;
    try {
      fd = descriptor(file);
    } catch (IOException _) {
      return Result.UNKNOWN;
    }
    long address = MemoryIO.getInstance().getDirectBufferAddress(target);
    for (long at = offset; target.hasRemaining(); ) {
      long[] vector = {address + target.position(), target.remaining()};
      long count = Call.LIBC.preadv2(fd, vector, 1, at, NO_WAIT);
      if (count <= 0) {
        int error = count == 0 ? 0 : Holes.errno();
        unsupported = error == ErrorCodes.EOPNOTSUPP();
        return error == ErrorCodes.EAGAIN() || error == ErrorCodes.EIO()
            ? Result.NOT_CACHED
            : Result.UNKNOWN;
      }
      target.position(target.position() + (int) count);
      at += count;
    }
    return Result.READ;
  }

  /** Whether {@link #read} would make no other call, and is known to work here. */
  public boolean isReady(Path file) {
    return !unsupported && open.containsKey(file);
  }

  private int descriptor(Path file) throws IOException {
    Integer fd = open.get(file);
    if (fd == null) {
      if (open.size() >= OPEN_MAX) {
        close(open.keySet().iterator().next());
      }
      fd = Holes.open(Holes.calls(file), file);
      open.put(file, fd);
    }
    return fd;
  }

  /** Must be called before the path gets another file. */
  public void close(Path file) {
    Integer fd = open.remove(file);
    if (fd != null) {
      Holes.calls(file).close(fd);
    }
  }
}
