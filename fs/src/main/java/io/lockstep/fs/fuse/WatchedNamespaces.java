package io.lockstep.fs.fuse;

import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.O_RDONLY;
import static io.lockstep.linux.FileCalls.FILES;
import static io.lockstep.linux.MountCalls.MOUNTS;

import io.lockstep.core.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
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
 * first. Confined to one thread, which shares the open files with that timer in a concurrent map.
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

  /** By namespace. Null while a round polls, and after the timer. */
  private final AtomicReference<@Nullable Map<Path, Watch>> open = new AtomicReference<>();

  /**
   * @param keepNs how long the files stay open after a round
   */
  WatchedNamespaces(long keepNs) {
    this.keepNs = keepNs;
  }

  void forEach(Reader reader) {
    Map<Path, Watch> next = new ConcurrentHashMap<>();
    Map<Path, Path> unread = poll(next);
    // The reader may hang on another filesystem, so the timer must run meanwhile.
    publish(next);
    unread.forEach((namespace, process) -> {
      if (!lacksOurs(process, namespace, reader)) {
        close(next, namespace);
      }
    });
    // The time for the next round counts from here.
    publish(take());
  }

  /**
   * Fills {@code next} with watches, and returns a process for each namespace that must be read. A
   * new watch is opened before that read, so that it tells of a change during it.
   */
  private Map<Path, Path> poll(Map<Path, Watch> next) {
    Map<Path, Watch> before = take();
    Map<Path, Path> unread = new LinkedHashMap<>();
    for (String name : Objects.requireNonNullElse(new File("/proc").list(), new String[0])) {
      if (!Character.isDigit(name.charAt(0))) {
        continue;
      }
      Path process = Path.of("/proc", name);
      try {
        Path namespace = namespaceOf(process);
        if (next.containsKey(namespace) || unread.containsKey(namespace)) {
          continue;
        }
        Watch watch = before.get(namespace);
        if (watch != null && watch.process.equals(process) && !watch.hasChanged()) {
          next.put(namespace, before.remove(namespace));
          continue;
        }
        unread.put(namespace, process);
        int descriptor =
            next.size() < OPEN_MAX ? FILES.open(process + "/mountinfo", O_RDONLY | O_CLOEXEC) : -1;
        if (descriptor >= 0) {
          next.put(namespace, new Watch(process, descriptor));
        }
      } catch (IOException _) {
        // The process has ended, or belongs to another user.
      }
    }
    before.values().forEach(Watch::close);
    return unread;
  }

  private static boolean lacksOurs(Path process, Path namespace, Reader reader) {
    try {
      // The process may have entered another namespace meanwhile.
      return !reader.read(process) && namespaceOf(process).equals(namespace);
    } catch (IOException _) {
      return false; // The process has ended.
    }
  }

  /** Takes the watches from the timer. Returns a copy, which an earlier timer does not know. */
  private Map<Path, Watch> take() {
    return new ConcurrentHashMap<>(Objects.requireNonNullElse(open.getAndSet(null), Map.of()));
  }

  private void publish(Map<Path, Watch> watches) {
    open.set(watches);
    CompletableFuture.delayedExecutor(
            keepNs, TimeUnit.NANOSECONDS, task -> DaemonThreads.start("fuse-held-close", task))
        .execute(() -> {
          if (open.compareAndSet(watches, null)) {
            watches.keySet().forEach(namespace -> close(watches, namespace));
          }
        });
  }

  /** The round and the timer may both try this. Only the one that removes the watch closes it. */
  private static void close(Map<Path, Watch> watches, Path namespace) {
    Watch watch = watches.remove(namespace);
    if (watch != null) {
      watch.close();
    }
  }

  private static Path namespaceOf(Path process) throws IOException {
    return Files.readSymbolicLink(process.resolve("ns/mnt"));
  }
}
