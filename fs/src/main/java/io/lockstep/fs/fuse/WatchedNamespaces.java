package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDONLY;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Visits the mount namespaces that this process may inspect, but skips those that lack our
 * filesystem and have not changed. The kernel formats all mounts for each read of {@code
 * mountinfo}, while poll(2) on the open file tells of a change at almost no cost.
 *
 * <p>An open file keeps its namespace alive, with all its mounts. So none stays open for a
 * namespace that has our filesystem, and a timer closes the others unless the next round comes
 * first. Confined to one thread, which shares the open files with that timer by an atomic swap.
 */
final class WatchedNamespaces {
  /** Further namespaces are read in each round. */
  private static final int OPEN_MAX = 512;

  /** Looks at the namespace of one process. */
  interface Reader {
    /** Returns whether it has our filesystem. */
    boolean read(Path process) throws IOException;
  }

  /** The table shows only what lies below the root of that process. */
  private record Watch(Path process, int descriptor) {
    boolean hasChanged() {
      // The kernel reports POLLERR, for which nobody has to ask.
      return MOUNTS.poll(new int[] {descriptor, 0}, 1, 0) != 0;
    }

    void close() {
      FILES.close(descriptor);
    }
  }

  private final long keepNs;

  /** By namespace. Null during a round, and after the timer. */
  private final AtomicReference<@Nullable Map<Path, Watch>> open = new AtomicReference<>();

  /**
   * @param keepNs how long the files stay open after a round
   */
  WatchedNamespaces(long keepNs) {
    this.keepNs = keepNs;
  }

  void forEach(Reader reader) {
    Map<Path, Watch> before = Objects.requireNonNullElseGet(open.getAndSet(null), HashMap::new);
    Map<Path, Watch> next = new HashMap<>();
    Set<Path> seen = new HashSet<>();
    for (String name : Objects.requireNonNullElse(new File("/proc").list(), new String[0])) {
      if (!Character.isDigit(name.charAt(0))) {
        continue;
      }
      Path process = Path.of("/proc", name);
      try {
        Path namespace = namespaceOf(process);
        if (!seen.add(namespace)) {
          continue;
        }
        Watch watch = before.get(namespace);
        if (watch != null && watch.process.equals(process) && !watch.hasChanged()) {
          next.put(namespace, before.remove(namespace));
        } else {
          read(process, namespace, reader, next);
        }
      } catch (IOException _) {
        // The process has ended, or belongs to another user.
      }
    }
    before.values().forEach(Watch::close);
    open.set(next);
    CompletableFuture.delayedExecutor(keepNs, TimeUnit.NANOSECONDS)
        .execute(() -> {
          if (open.compareAndSet(next, null)) {
            next.values().forEach(Watch::close);
          }
        });
  }

  private static void read(Path process, Path namespace, Reader reader, Map<Path, Watch> next)
      throws IOException {
    // It is opened first, so that it tells of a change during the read.
    int descriptor =
        next.size() < OPEN_MAX ? FILES.open(process + "/mountinfo", O_RDONLY | O_CLOEXEC) : -1;
    try {
      // The process may have entered another namespace meanwhile.
      if (!reader.read(process) && descriptor >= 0 && namespaceOf(process).equals(namespace)) {
        next.put(namespace, new Watch(process, descriptor));
      }
    } finally {
      if (descriptor >= 0 && !next.containsKey(namespace)) {
        FILES.close(descriptor);
      }
    }
  }

  private static Path namespaceOf(Path process) throws IOException {
    return Files.readSymbolicLink(process.resolve("ns/mnt"));
  }
}
