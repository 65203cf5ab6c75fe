package io.lockstep.tools.mounts;

import io.lockstep.fs.kernel.ProcessTree;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Finds the processes that may serve a FUSE connection: live ones that have {@code /dev/fuse} open.
 * Killed processes that have not ended yet do not count. Processes of other users are found only by
 * root. Immutable.
 */
final class FuseServers {
  private static final Path PROCESSES = Path.of("/proc");
  private static final Path DEVICE = Path.of("/dev/fuse");
  private static final String CONNECTION = "fuse_connection:";

  private FuseServers() {}

  /**
   * The pids of these processes. Some kernels do not show which connection a descriptor belongs to.
   * Then every process with such a descriptor counts, except those known to serve another mount.
   *
   * @param elsewhere pids of processes that serve other mounts
   */
  static List<Long> of(int connection, Set<Long> elsewhere) throws IOException {
    List<Long> servers = new ArrayList<>();
    try (Stream<Path> processes = Files.list(PROCESSES)) {
      for (Path process : (Iterable<Path>) processes::iterator) {
        String name = process.getFileName().toString();
        if (!name.matches("[0-9]{1,9}")) {
          continue;
        }
        long pid = Long.parseLong(name);
        if (!ProcessTree.isInExec(pid)
            && ProcessIdentity.of(pid).isPresent()
            && serves(process, connection, elsewhere.contains(pid))) {
          servers.add(pid);
        }
      }
    }
    return servers;
  }

  private static boolean serves(Path process, int connection, boolean isElsewhere) {
    try (Stream<Path> descriptors = Files.list(process.resolve("fd"))) {
      return descriptors.anyMatch(
          descriptor -> isOpenOn(process, descriptor, connection, isElsewhere));
    } catch (IOException | UncheckedIOException _) {
      // The process has just ended, or belongs to another user.
      return false;
    }
  }

  private static boolean isOpenOn(
      Path process, Path descriptor, int connection, boolean isElsewhere) {
    try {
      Path about = process.resolve("fdinfo").resolve(descriptor.getFileName());
      return Files.readSymbolicLink(descriptor).equals(DEVICE)
          && isOf(connection, Files.readAllLines(about), isElsewhere);
    } catch (IOException _) {
      // The descriptor has just been closed.
      return false;
    }
  }

  /** Whether a descriptor's {@code fdinfo} says that it belongs to this connection. */
  static boolean isOf(int connection, List<String> about, boolean isElsewhere) {
    return about.stream()
        .filter(line -> line.startsWith(CONNECTION))
        .map(line -> line.substring(CONNECTION.length()).trim())
        .findFirst()
        .map(number -> number.equals(Integer.toString(connection)))
        .orElse(!isElsewhere);
  }
}
