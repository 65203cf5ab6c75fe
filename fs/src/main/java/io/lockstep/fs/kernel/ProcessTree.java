package io.lockstep.fs.kernel;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Asks /proc how threads are related, and what they have open. Internal. Immutable. */
public final class ProcessTree {
  private static final int GENERATIONS_MAX = 256;

  private ProcessTree() {}

  public static boolean isSameProcess(int thread, int other) {
    return thread == other || Files.exists(Path.of("/proc/" + other + "/task/" + thread));
  }

  /** Whether the thread belongs to the process of {@code root}, or to a descendant of that. */
  public static boolean isWithin(int thread, int root) {
    return thread == root
        || IntStream.iterate(thread, each -> each != 0, ProcessTree::parentOf)
            .limit(GENERATIONS_MAX)
            .anyMatch(each -> isSameProcess(each, root));
  }

  /** Whether the thread has a descriptor of a file with this inode number, on any filesystem. */
  public static boolean hasOpen(int thread, long inode) {
    // Not through the links in fd, which would send requests to this mount.
    try (Stream<Path> descriptors = Files.list(Path.of("/proc/" + thread + "/fdinfo"))) {
      return descriptors.anyMatch(descriptor -> hasLine(descriptor, "ino:\t" + inode));
    } catch (IOException | UncheckedIOException gone) {
      return false;
    }
  }

  private static boolean hasLine(Path file, String line) {
    try {
      return Files.readAllLines(file).contains(line);
    } catch (IOException closed) {
      return false;
    }
  }

  /** 0 = it has none that this process can see. */
  private static int parentOf(int thread) {
    return ProcessHandle.of(thread)
        .flatMap(ProcessHandle::parent)
        .map(parent -> (int) parent.pid())
        .orElse(0);
  }
}
