package io.lockstep.system.faults;

import io.lockstep.core.Limits;
import io.lockstep.fs.fuse.Posix;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A directory of a {@link SyncedLoad}, with the bytes that its files and their snapshot must have.
 * Reads bypass the kernel's cache. Confined to one thread at a time, except {@link #allowOneLoss}.
 */
final class SyncedFiles {
  private static final int SAMPLE_BYTES = 64 << 10;

  private final Path mount;
  private final Path directory;
  private final SplittableRandom random;
  private final AtomicBoolean mayLose = new AtomicBoolean();

  /** By the path within the volume. */
  private final Map<Path, byte[]> expected = new TreeMap<>();

  SyncedFiles(Path mount, String directory, SplittableRandom random) throws IOException {
    this.mount = mount;
    this.directory = Path.of(directory);
    this.random = random;
    Files.createDirectory(mount.resolve(directory));
  }

  /** A crash of all replicas may fail the change that is under way with EIO (P3). */
  void allowOneLoss(boolean allowed) {
    mayLose.set(allowed);
  }

  int size(String name) {
    return expected.getOrDefault(directory.resolve(name), new byte[0]).length;
  }

  /** Replaces a file by a new one. */
  void save(String name, int size) throws Posix.Failed {
    Path draft = directory.resolve("draft");
    Path file = directory.resolve(name);
    write("draft", 0, size);
    Posix.rename(mount.resolve(draft).toString(), mount.resolve(file).toString(), 0);
    expected.put(file, expected.remove(draft));
  }

  /** Writes and syncs random bytes. At the end of a file, it uses O_APPEND. */
  void write(String name, int offset, int length) {
    Path file = directory.resolve(name);
    byte[] former = expected.getOrDefault(file, new byte[0]);
    byte[] content = offset < former.length ? former : Arrays.copyOf(former, offset + length);
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    System.arraycopy(bytes, 0, content, offset, length);
    expected.put(file, content);
    try {
      boolean appends = offset > 0 && offset == former.length;
      writeAndSync(file, appends ? Posix.O_APPEND : Posix.O_CREAT, bytes, offset);
    } catch (Posix.Failed e) {
      if (e.errno() != Posix.EIO || !mayLose.getAndSet(false)) {
        throw new AssertionError("a write to " + file + " at " + offset + " failed: " + e, e);
      }
      rewriteBlocks(file, offset, offset + length, former.length);
    }
  }

  /** The copies of these blocks may all differ, so nothing could tell which one is damaged. */
  private void rewriteBlocks(Path file, int from, int to, int syncedSize) {
    byte[] content = expected.get(file);
    int start = from - from % Limits.BLOCK_BYTES;
    int end = Math.min(content.length, to + Math.floorMod(-to, Limits.BLOCK_BYTES));
    try {
      long size = Files.size(mount.resolve(file));
      if (size < syncedSize) {
        throw new AssertionError(file + " has " + size + " of " + syncedSize + " synced bytes");
      }
      writeAndSync(file, 0, Arrays.copyOfRange(content, start, end), start);
    } catch (IOException | Posix.Failed e) {
      throw new AssertionError("a write to " + file + " at " + from + " failed twice: " + e, e);
    }
  }

  private void writeAndSync(Path file, int flags, byte[] bytes, int offset) throws Posix.Failed {
    int fd = Posix.open(mount.resolve(file).toString(), Posix.O_WRONLY | flags);
    try {
      Posix.pwrite(fd, bytes, offset);
      Posix.check("fsync", Posix.C.fsync(fd));
    } finally {
      Posix.check("close", Posix.C.close(fd));
    }
  }

  void onSnapshot(String name) {
    expected.keySet().removeIf(file -> !file.startsWith(directory));
    Map.copyOf(expected)
        .forEach((file, bytes) ->
            expected.put(Path.of(".snapshots", name).resolve(file), bytes.clone()));
  }

  /** Uses the writer's mount. Another one would recall its lease, and so end its dirty mark. */
  void checkSome() {
    Path file = List.copyOf(expected.keySet()).get(random.nextInt(expected.size()));
    int offset = random.nextInt(expected.get(file).length);
    check(mount, file, offset - offset % SAMPLE_BYTES, SAMPLE_BYTES);
  }

  void checkAll(Path through) {
    expected.forEach((file, bytes) -> check(through, file, 0, bytes.length + 1));
  }

  private void check(Path through, Path file, int offset, int length) {
    byte[] content = expected.get(file);
    byte[] right = Arrays.copyOfRange(content, offset, Math.min(content.length, offset + length));
    Path path = through.resolve(file);
    try {
      int fd = Posix.open(path.toString(), Posix.O_RDONLY | Posix.O_DIRECT);
      try {
        int wrong = Arrays.mismatch(Posix.pread(fd, length, offset), right);
        if (wrong >= 0) {
          throw new AssertionError(
              "%s is wrong at byte %d of %d: %s"
                  .formatted(path, offset + wrong, content.length, Posix.fstat(fd)));
        }
      } finally {
        Posix.C.close(fd);
      }
    } catch (Posix.Failed e) {
      throw new AssertionError("a read of " + path + " at " + offset + " failed: " + e, e);
    }
  }
}
