package io.lockstep.storage.files;

import static io.lockstep.linux.FileCalls.FILES;

import com.kenai.jffi.MemoryIO;
import io.lockstep.linux.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import ru.serce.jnrfuse.ErrorCodes;

/**
 * Reads what the kernel has cached, and never waits for the disk: preadv2(2) with RWF_NOWAIT. The
 * JDK has no such call, and hides its descriptors. So the files that were read last are open a
 * second time, which also keeps their read-ahead going.
 *
 * <p>Confined to one disk agent.
 */
public final class CachedReads {
  public enum Result {
    READ,
    /** The kernel has begun to fetch the bytes, or has failed to. */
    NOT_CACHED,
    /**
     * The file is short or gone, or the filesystem lacks the call. An ordinary read must follow.
     */
    UNKNOWN
  }

  private static final int OPEN_MAX = 64;
  private static final int NO_WAIT = 8;

  private final Map<Path, Integer> open = new LinkedHashMap<>(16, 0.75f, true);
  private boolean unsupported;

  public CachedReads() {}

  /** Fills a direct buffer. The file stays open until {@link #close}, or until others follow. */
  public Result read(Path file, ByteBuffer target, long offset) {
    if (unsupported) {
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
      long count = FILES.preadv2(fd, vector, 1, at, NO_WAIT);
      if (count <= 0) {
        int error = count == 0 ? 0 : Errno.last();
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
      fd = Holes.open(file);
      open.put(file, fd);
    }
    return fd;
  }

  /** Must be called before the path gets another file. */
  public void close(Path file) {
    Integer fd = open.remove(file);
    if (fd != null) {
      FILES.close(fd);
    }
  }
}
