package io.lockstep.storage.files;

import static io.lockstep.linux.FileCalls.FILES;

import io.lockstep.linux.LibC;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells how much space a Btrfs has given to recent writes. statfs(2) counts that space as free
 * until the next commit, usually for up to 30 s, even if the writes are synced. Immutable.
 */
public final class BtrfsSpace {
  private static final Logger LOG = LoggerFactory.getLogger(BtrfsSpace.class);

  // BTRFS_IOC_FS_INFO and its argument
  private static final long FS_INFO = 0x8400941FL;
  private static final int FS_INFO_BYTES = 1024;
  private static final int FSID_OFFSET = 16;

  private final Path counters;

  private BtrfsSpace(UUID filesystem) {
    this.counters = Path.of("/sys/fs/btrfs", filesystem.toString(), "allocation/data");
  }

  /** Returns null, with a warning, if the kernel does not tell. */
  public static @Nullable BtrfsSpace tryOpen(Path directory) {
    try {
      BtrfsSpace space = new BtrfsSpace(filesystemOf(directory));
      space.uncommittedBytes();
      return space;
    } catch (IOException e) {
      LOG.warn(
          "fast writes may use up the reserve on {}; make /sys/fs/btrfs readable: {}",
          directory,
          e.toString());
      return null;
    }
  }

  private static UUID filesystemOf(Path directory) throws IOException {
    if (!LibC.reaches(directory)) {
      throw new IOException("ioctl(2) cannot be called");
    }
    byte[] answer = new byte[FS_INFO_BYTES];
    int fd = Holes.open(directory);
    int result = FILES.ioctl(fd, FS_INFO, answer);
    FILES.close(fd);
    if (result != 0) {
      throw new IOException("Btrfs does not tell its UUID");
    }
    ByteBuffer id = ByteBuffer.wrap(answer).position(FSID_OFFSET);
    return new UUID(id.getLong(), id.getLong());
  }

  /** Bytes move from the first counter to the second, and then to statfs. Ask in that order. */
  public long uncommittedBytes() throws IOException {
    return read("bytes_may_use") + read("bytes_reserved");
  }

  private long read(String counter) throws IOException {
    return Math.max(0, Long.parseUnsignedLong(Files.readString(counters.resolve(counter)).strip()));
  }
}
