package io.lockstep.tools.health;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.storage.files.StoreFailure;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Writes, syncs and reads one block in a data directory. The file has no name and stays open, so a
 * probe needs no room and commits no journal. Confined to one thread, which it may block for ever.
 */
final class DiskProbe implements AutoCloseable {
  private final Path directory;
  private @Nullable FileChannel file;
  private ByteBuffer block = ByteBuffer.allocate(0);

  DiskProbe(Path directory) {
    this.directory = directory;
  }

  /** Returns what is wrong with the disk, in words. A full disk is sound. */
  Optional<String> run() {
    try {
      if (file == null) {
        file = open();
      }
      file.write(block.clear(), 0);
      file.force(false);
      file.read(block.clear(), 0);
      return Optional.empty();
    } catch (IOException e) {
      return blame(directory, e);
    }
  }

  static Optional<String> blame(Path directory, IOException failure) {
    String reason = IoReason.of(failure);
    boolean ofProcess =
        reason.contains("Too many open files") || reason.contains("Cannot allocate memory");
    ErrorCode code = StoreFailure.code(failure);
    if (ofProcess || code == ErrorCode.NO_SPACE || code == ErrorCode.ACCESS_DENIED) {
      return Optional.empty();
    }
    return Optional.of(
        "the disk of "
            + directory
            + (code == ErrorCode.READ_ONLY ? " has become read-only" : " fails: " + reason));
  }

  private FileChannel open() throws IOException {
    Path path = directory.resolve("probe");
    Set<OpenOption> options =
        Set.of(
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE);
    try {
      block = noise(Files.getFileStore(directory).getBlockSize());
      Set<OpenOption> direct = new HashSet<>(options);
      direct.add(DurableFiles.directOption());
      return FileChannel.open(path, direct);
    } catch (IOException | IllegalArgumentException | UnsupportedOperationException _) {
      // Without O_DIRECT, only the write reaches the disk. Any other error comes again.
      block = noise(Long.BYTES);
      return FileChannel.open(path, options);
    }
  }

  /** A filesystem that compresses would not store zeros. */
  private static ByteBuffer noise(long sizeBytes) {
    byte[] bytes = new byte[(int) sizeBytes];
    ThreadLocalRandom.current().nextBytes(bytes);
    // O_DIRECT needs an aligned buffer.
    return ByteBuffer.allocateDirect(2 * bytes.length)
        .alignedSlice(bytes.length)
        .slice(0, bytes.length)
        .put(bytes);
  }

  @Override
  public void close() {
    try {
      if (file != null) {
        file.close();
      }
    } catch (IOException _) {
      // Nothing in it is needed.
    }
  }
}
