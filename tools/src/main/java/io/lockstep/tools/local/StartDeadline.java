package io.lockstep.tools.local;

import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * The time for one step of a start. It runs only while the processes that the step waits for are
 * idle, and not while one of them computes, or waits for a processor or a disk. Confined to its
 * caller.
 */
public final class StartDeadline {
  /** A process may be busy with other work for ever, so a step gets only so many timeouts. */
  private static final int STRETCH_MAX = 30;

  /** Each look reads a file of each thread. */
  private static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(500);

  /** Finds the directories of the processes in {@code /proc}. */
  interface Processes {
    List<Path> list() throws IOException;
  }

  private final Processes processes;
  private final long startNs;
  private final long timeoutNs;
  private long lookedNs;
  private long idleNs;

  StartDeadline(Processes processes, long timeoutNs, long nowNs) {
    this.processes = processes;
    this.startNs = nowNs;
    this.lookedNs = nowNs;
    this.timeoutNs = timeoutNs;
  }

  /** What a look finds counts for the whole time since the last one. */
  public boolean isOver(long nowNs) throws IOException {
    if (nowNs - lookedNs >= LOOK_NS) {
      if (processes.list().stream().noneMatch(StartDeadline::isBusy)) {
        idleNs += nowNs - lookedNs;
      }
      lookedNs = nowNs;
    }
    return idleNs >= timeoutNs || nowNs - startNs >= STRETCH_MAX * timeoutNs;
  }

  /** The real time since the step began, which may be much longer than the timeout. */
  public long elapsedS(long nowNs) {
    return TimeUnit.NANOSECONDS.toSeconds(nowNs - startNs);
  }

  private static boolean isBusy(Path process) {
    try {
      return DurableFiles.list(process.resolve("task")).stream().anyMatch(StartDeadline::works);
    } catch (IOException _) {
      return false; // The process has ended.
    }
  }

  private static boolean works(Path thread) {
    try {
      String stat = Files.readString(thread.resolve("stat"), StandardCharsets.ISO_8859_1);
      // The state follows the thread's name, which is in parentheses.
      String state = stat.substring(stat.lastIndexOf(')') + 1);
      return state.startsWith(" R") || state.startsWith(" D");
    } catch (IOException _) {
      return false; // The thread has ended.
    }
  }
}
