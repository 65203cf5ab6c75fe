package io.lockstep.fs.fuse;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermission;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A mount that was killed together with its {@link DeathWatch} or keeper, and cannot end. One of
 * its threads waits in the kernel for a page, and that page waits for an answer of the mount.
 * Programs that use the mount hang until its connection is aborted.
 *
 * <p>The kernel reuses the number of a connection, so a number proves nothing. But the waiting
 * thread still has the descriptors of its process, and {@code /proc} can open its {@link
 * AbortHandle} again. That file never stands for another connection. This needs neither a record
 * nor the mount table. Only root finds the mounts of other users.
 *
 * <p>Immutable.
 *
 * @param directory the mount point, as the process saw it
 * @param abortFile the descriptor in {@code /proc}
 */
public record KilledMount(long pid, String directory, int connection, Path abortFile) {
  /** The name of the memfd that a mount shares with its keeper and its successors (P17). */
  public static final String STATE_MEMORY = "lockstep-mount";

  private static final Logger LOG = LoggerFactory.getLogger(KilledMount.class);
  private static final Path PROCESSES = Path.of("/proc");
  private static final Pattern ABORT_FILE = Pattern.compile(".*/([0-9]{1,9})/abort");
  private static final int PATH_BYTES_MAX = 4096;

  /** Those of this machine. Sends no request to any mount. */
  public static List<KilledMount> all() {
    return pids().flatMap(pid -> of(pid).stream()).toList();
  }

  /** Aborts the connections of those with such a mount point, and returns them. */
  public static List<KilledMount> free(Predicate<String> directories) throws IOException {
    List<KilledMount> freed = new ArrayList<>();
    for (KilledMount mount : all()) {
      if (directories.test(mount.directory) && mount.tryFree()) {
        LOG.info("the killed mount on {} (process {}) is freed", mount.directory, mount.pid);
        freed.add(mount);
      }
    }
    return freed;
  }

  /** Aborts the connection, unless the process has ended meanwhile. */
  public boolean tryFree() throws IOException {
    try (OutputStream file = Files.newOutputStream(abortFile, StandardOpenOption.WRITE)) {
      // Only now, because another process may have got the pid before the file was open.
      if (!of(pid).contains(this)) {
        return false;
      }
      file.write('1');
      return true;
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  /** Whether this process was killed, and has a thread that cannot end. */
  public static boolean isStuck(long pid) {
    return !stuckThreads(pid).isEmpty();
  }

  private static List<Path> stuckThreads(long pid) {
    Path process = PROCESSES.resolve(Long.toString(pid));
    return hasState(process, "Z")
        ? list(process.resolve("task")).stream().filter(task -> hasState(task, "D")).toList()
        : List.of();
  }

  private static List<KilledMount> of(long pid) {
    for (Path thread : stuckThreads(pid)) {
      List<KilledMount> mounts =
          list(thread.resolve("fd")).stream().flatMap(fd -> labelled(pid, fd).stream()).toList();
      if (!mounts.isEmpty()) {
        return isKept(thread) ? List.of() : mounts;
      }
    }
    return List.of();
  }

  private static Optional<KilledMount> labelled(long pid, Path descriptor) {
    Matcher label = AbortHandle.LABEL.matcher(target(descriptor));
    if (!label.matches()) {
      return Optional.empty();
    }
    Path abort = descriptor.resolveSibling(label.group(1));
    Matcher file = ABORT_FILE.matcher(target(abort));
    try (InputStream text = Files.newInputStream(descriptor)) {
      String directory = new String(text.readNBytes(PATH_BYTES_MAX), StandardCharsets.UTF_8);
      // Any user can make a label. Root must write only to a file that this process could write.
      boolean writable =
          Files.getPosixFilePermissions(abort, LinkOption.NOFOLLOW_LINKS)
              .contains(PosixFilePermission.OWNER_WRITE);
      return writable && file.matches()
          ? Optional.of(new KilledMount(pid, directory, Integer.parseInt(file.group(1)), abort))
          : Optional.empty();
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /** Whether a keeper or a successor lives. A killed process lists no descriptors under its pid. */
  private static boolean isKept(Path thread) {
    Set<Object> own = stateMemories(thread).collect(Collectors.toSet());
    return !own.isEmpty()
        && pids()
            .flatMap(pid -> stateMemories(PROCESSES.resolve(pid.toString())))
            .anyMatch(own::contains);
  }

  private static Stream<Object> stateMemories(Path task) {
    return list(task.resolve("fd")).stream()
        .filter(descriptor -> target(descriptor).startsWith("/memfd:" + STATE_MEMORY + " "))
        .flatMap(KilledMount::inode);
  }

  private static Stream<Object> inode(Path descriptor) {
    try {
      return Stream.of(Files.readAttributes(descriptor, BasicFileAttributes.class).fileKey());
    } catch (IOException _) {
      return Stream.empty();
    }
  }

  private static Stream<Long> pids() {
    return list(PROCESSES).stream()
        .map(process -> process.getFileName().toString())
        .filter(name -> Character.isDigit(name.charAt(0)))
        .map(Long::valueOf);
  }

  /** Reads {@code status}, since the file "stat" waits for a process that hangs in execve(2). */
  private static boolean hasState(Path task, String state) {
    try {
      return Files.readString(task.resolve("status"), StandardCharsets.ISO_8859_1)
          .contains("\nState:\t" + state);
    } catch (IOException _) {
      return false;
    }
  }

  private static String target(Path descriptor) {
    try {
      return Files.readSymbolicLink(descriptor).toString();
    } catch (IOException _) {
      return "";
    }
  }

  private static List<Path> list(Path directory) {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.toList();
    } catch (IOException | UncheckedIOException _) {
      return List.of();
    }
  }
}
