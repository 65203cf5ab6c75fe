package io.lockstep.fs.kernel;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;

/** Asks /proc how threads are related. Internal. Immutable. */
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

  /** 0 = it has none that this process can see. */
  private static int parentOf(int thread) {
    return ProcessHandle.of(thread)
        .flatMap(ProcessHandle::parent)
        .map(parent -> (int) parent.pid())
        .orElse(0);
  }
}
