package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * Remembers the restic processes that this user has started on one target, so that a later run can
 * tell their locks from those of others. Each has a file, which is touched while it runs:
 *
 * <pre>
 *   host | PID namespace | pid | start ticks | boot id | start in ms     (one on each line)
 * </pre>
 *
 * <p>A record that is lost or cannot be written only makes a lock count as a stranger's. Immutable.
 */
final class OwnRestics {
  /** How often the record of a running process has to be touched. */
  static final long TOUCH_MS = 200;

  private static final long KEPT_MS = TimeUnit.DAYS.toMillis(400);

  /** What a lock says of the process that wrote it. */
  record Writer(String host, long uid, long pid, long timeMs) {
    boolean hasSameName(Writer other) {
      return host.equals(other.host) && uid == other.uid && pid == other.pid;
    }
  }

  private final Path directory;

  OwnRestics(Path state, String location) {
    this.directory =
        state
            .resolve("restic")
            .resolve(UUID.nameUUIDFromBytes(location.getBytes(UTF_8)).toString());
  }

  /** The process, which started at or after that time, is running now. */
  boolean tryTouch(ProcessIdentity process, long startMs) {
    Path file = fileOf(process);
    try {
      if (!Files.exists(file)) {
        PrivateDirectory.make(directory);
        Files.write(
            file,
            Stream.of(
                    host(),
                    namespace(),
                    process.pid(),
                    process.startTicks(),
                    process.boot(),
                    startMs)
                .map(String::valueOf)
                .toList());
      }
      Files.setLastModifiedTime(file, FileTime.from(Instant.now()));
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  /** The process has left no lock. */
  void forget(ProcessIdentity process) throws IOException {
    Files.deleteIfExists(fileOf(process));
  }

  private Path fileOf(ProcessIdentity process) {
    return directory.resolve(process.toString().replace(' ', '-'));
  }

  /** Whether a recorded process had this name at that time, and has surely ended. */
  boolean hasEnded(Writer writer) throws IOException {
    if (writer.uid != uid() || !Files.isDirectory(directory)) {
      return false;
    }
    return DurableFiles.list(directory).stream().anyMatch(file -> proves(file, writer));
  }

  private static boolean proves(Path file, Writer writer) {
    try {
      long touchedMs = Files.getLastModifiedTime(file).toMillis();
      List<String> lines = Files.readAllLines(file);
      if (System.currentTimeMillis() - touchedMs > KEPT_MS) {
        Files.delete(file);
      }
      if (lines.size() != 6) {
        return false;
      }
      ProcessIdentity process =
          new ProcessIdentity(
              Long.parseLong(lines.get(2)), Long.parseLong(lines.get(3)), lines.get(4));
      // Containers and machines may share a home directory, and cannot see each other's processes.
      boolean ended =
          process.boot().equals(ProcessIdentity.current().boot())
              ? lines.get(1).equals(namespace()) && !process.isAlive()
              : lines.get(0).equals(host()) && touchedMs < bootMs();
      return ended
          && writer.host.equals(lines.get(0))
          && writer.pid == process.pid()
          && writer.timeMs >= Long.parseLong(lines.get(5))
          && writer.timeMs <= touchedMs + 2 * TOUCH_MS;
    } catch (IOException | NumberFormatException _) {
      return false;
    }
  }

  static long uid() throws IOException {
    return Integer.toUnsignedLong((Integer) Files.getAttribute(Path.of("/proc/self"), "unix:uid"));
  }

  static String host() throws IOException {
    return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).getFirst();
  }

  private static String namespace() throws IOException {
    return Files.readSymbolicLink(Path.of("/proc/self/ns/pid")).toString();
  }

  private static long bootMs() throws IOException {
    String uptime = Files.readAllLines(Path.of("/proc/uptime")).getFirst();
    return System.currentTimeMillis() - 1000 * Long.parseLong(uptime.replaceFirst("\\D.*", ""));
  }
}
