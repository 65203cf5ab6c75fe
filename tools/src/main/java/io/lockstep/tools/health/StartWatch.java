package io.lockstep.tools.health;

import io.lockstep.core.DaemonThreads;
import io.lockstep.core.DurableFiles;
import io.lockstep.wire.message.DownReason.Kind;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;

/**
 * Notices that the opening of a data directory has stopped, as when RocksDB spins on a damaged
 * MANIFEST. A start may take any time while it reads, writes or opens files. Confined to its own
 * thread, but for {@link #close}.
 */
public final class StartWatch implements AutoCloseable {
  private static final Path SELF = Path.of("/proc/self");

  private final Path directory;
  private final Path opener;
  private final BlockDevice device;
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

  private StartWatch(Path data) throws IOException {
    this.directory = data.toFile().getCanonicalFile().toPath();
    this.opener = Path.of("/proc/thread-self").toFile().getCanonicalFile().toPath();
    this.device = BlockDevice.of(data);
  }

  /** Watches the calling thread and its helpers. {@code onStuck} is called at most once. */
  public static StartWatch begin(Path data, BiConsumer<Kind, String> onStuck) throws IOException {
    return begin(data, StallDetector.LOOK_NS, onStuck);
  }

  static StartWatch begin(Path data, long lookNs, BiConsumer<Kind, String> onStuck)
      throws IOException {
    StartWatch watch = new StartWatch(data);
    DaemonThreads.start("start-watch", () -> watch.run(lookNs, onStuck));
    return watch;
  }

  private void run(long lookNs, BiConsumer<Kind, String> onStuck) {
    StallDetector standstill = new StallDetector();
    long excusedNs = queuedNs();
    for (long look = 0; !Background.await(closed, lookNs, false); look++) {
      // The time in which the start has waited for a processor does not count.
      if (queuedNs() - excusedNs >= StallDetector.LOOK_NS) {
        excusedNs += StallDetector.LOOK_NS;
        continue;
      }
      Map<String, String> files = openFiles();
      boolean waits = waitsForDisk();
      // Without counters, a slow disk cannot be told from one that hangs, and the start goes on.
      long writes = !waits ? 0 : device.equals(BlockDevice.UNKNOWN) ? look : device.writes();
      if (standstill.onLook(
          List.of(
              files,
              writes,
              lines(opener.resolve("io"), ""),
              lines(SELF.resolve("io"), "read_bytes")))) {
        onStuck.accept(waits ? Kind.DISK_HANGS : Kind.DAMAGED, text(waits, files.keySet()));
        return;
      }
    }
  }

  private String text(boolean waits, Set<String> files) {
    String suspect =
        files.stream()
            .filter(file -> file.contains("/MANIFEST-"))
            .findAny()
            .orElse("a file in " + directory);
    return "the start has made no progress for "
        + StallDetector.LOOKS_MAX
        + " s: "
        + (waits
            ? "the disk of " + directory + " hangs"
            : "either the machine is overloaded, or "
                + suspect
                + " is damaged; another start shows which");
  }

  /**
   * The time that the opening thread has spent in the run queue; 0 if the kernel does not count.
   */
  private long queuedNs() {
    String[] counters = lines(opener.resolve("schedstat"), "").split(" ", -1);
    return counters.length > 1 ? Long.parseLong(counters[1]) : 0;
  }

  /** The open files of the directory, with their offsets. */
  private Map<String, String> openFiles() {
    Map<String, String> files = new HashMap<>();
    for (Path descriptor : entries("fd")) {
      try {
        Path file = Files.readSymbolicLink(descriptor);
        if (file.startsWith(directory)) {
          Path details = SELF.resolve("fdinfo").resolve(descriptor.getFileName());
          files.merge(file.toString(), lines(details, "pos"), String::concat);
        }
      } catch (IOException _) {
        // It was closed meanwhile.
      }
    }
    return files;
  }

  private static boolean waitsForDisk() {
    return entries("task").stream()
        .anyMatch(task -> lines(task.resolve("status"), "State").contains("disk sleep"));
  }

  private static List<Path> entries(String name) {
    try {
      return DurableFiles.list(SELF.resolve(name));
    } catch (IOException _) {
      return List.of();
    }
  }

  /** Empty if the thread or descriptor is gone. */
  private static String lines(Path file, String prefix) {
    try {
      return Files.readAllLines(file).stream()
          .filter(line -> line.startsWith(prefix))
          .collect(Collectors.joining());
    } catch (IOException _) {
      return "";
    }
  }

  @Override
  public void close() {
    closed.complete(true);
  }
}
