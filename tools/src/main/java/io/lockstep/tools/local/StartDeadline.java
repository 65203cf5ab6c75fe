package io.lockstep.tools.local;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * The time that a process has for its start. Waiting for a processor does not count. Confined to
 * its caller.
 */
final class StartDeadline {
  /** Even a starved process gets only so many times the timeout. */
  private static final int STRETCH_MAX = 5;

  private final long startNs;
  private final long timeoutNs;
  private long allowedNs;

  StartDeadline(long timeoutNs, long nowNs) {
    this.startNs = nowNs;
    this.timeoutNs = timeoutNs;
    this.allowedNs = timeoutNs;
  }

  /**
   * @param process its directory in {@code /proc}
   */
  boolean isOver(Path process, long nowNs) {
    if (nowNs - startNs >= allowedNs) {
      allowedNs = Math.min(timeoutNs + starvedNs(process), STRETCH_MAX * timeoutNs);
    }
    return nowNs - startNs >= allowedNs;
  }

  /** The longest time that one of its threads has spent in the kernel's run queue. */
  private static long starvedNs(Path process) {
    try {
      return DurableFiles.list(process.resolve("task")).stream()
          .mapToLong(StartDeadline::queuedNs)
          .max()
          .orElse(0);
    } catch (IOException _) {
      return 0; // The process has ended.
    }
  }

  private static long queuedNs(Path thread) {
    try {
      return Long.parseLong(Files.readString(thread.resolve("schedstat")).split(" ", -1)[1]);
    } catch (IOException _) {
      return 0; // The thread has ended, or this kernel does not count.
    }
  }
}
