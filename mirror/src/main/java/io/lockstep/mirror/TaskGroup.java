package io.lockstep.mirror;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.Threads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Runs the work on single files side by side, to hide the delay of the link. The first failure is
 * thrown to the walking thread, and no task begins after it. Only that thread starts tasks. Guarded
 * by its own lock.
 */
final class TaskGroup {
  /** Work that may block. */
  interface Task {
    void run() throws Outcome;
  }

  private record Postponed(ByteString path, Task task) {}

  private static final int POSTPONED_MAX = 1024;
  private static final int SHOWN_PATH_BYTES_MAX = 512;

  private final Threads threads;
  private final LinkPacer link;
  private final ServiceBudget budget;

  /** Confined to the walking thread. */
  private final List<Postponed> postponed = new ArrayList<>();

  private final Object lock = new Object();

  @GuardedBy("lock")
  private int running;

  @GuardedBy("lock")
  private long backlogBytes;

  @GuardedBy("lock")
  private @Nullable Outcome failure;

  @GuardedBy("lock")
  private CompletableFuture<Void> nextEnd = new CompletableFuture<>();

  TaskGroup(Threads threads, LinkPacer link, ServiceBudget budget) {
    this.budget = budget;
    this.threads = threads;
    this.link = link;
  }

  /** Runs a task on the calling thread. A failure names the path. */
  static void run(ByteString path, Task task) throws Outcome {
    try {
      task.run();
    } catch (Outcome e) {
      if (e.code() == ErrorCode.INTERRUPTED || e.getMessage().startsWith("/")) {
        throw e;
      }
      int cut = path.size() - SHOWN_PATH_BYTES_MAX;
      String shown = cut > 0 ? "/..." + path.substring(cut).toStringUtf8() : path.toStringUtf8();
      throw new Outcome(e.code(), Shell.oneLine(shown) + ": " + e.getMessage());
    }
  }

  /**
   * Waits for room, and starts a task.
   *
   * @param sizeBytes about how much it will fetch from the source
   */
  void start(ByteString path, long sizeBytes, Task task) throws Outcome {
    while (true) {
      long backlogMax = link.backlogBytesMax();
      CompletableFuture<Void> end;
      synchronized (lock) {
        throwFailure();
        long wantedBytes = backlogBytes + sizeBytes;
        if (running == 0
            || (wantedBytes <= backlogMax && budget.allows(running + 1, wantedBytes))) {
          running++;
          backlogBytes = wantedBytes;
          break;
        }
        end = nextEnd;
      }
      awaitEnd(end);
    }
    threads.starter().accept("mirror-copy", () -> work(path, sizeBytes, task));
  }

  private void work(ByteString path, long sizeBytes, Task task) {
    Outcome result = new Outcome(ErrorCode.IO_ERROR, "a thread of the mirror has died");
    try {
      run(path, task);
      result = null;
    } catch (Outcome e) {
      result = e;
    } finally {
      CompletableFuture<Void> end;
      synchronized (lock) {
        running--;
        backlogBytes -= sizeBytes;
        failure = failure == null ? result : failure;
        end = nextEnd;
        nextEnd = new CompletableFuture<>();
      }
      end.complete(null);
    }
  }

  /** Leaves a task to {@link #finish}, which runs it after all that were started. */
  void postpone(ByteString path, Task task) {
    postponed.add(new Postponed(path, task));
  }

  /** Whether it is time for {@link #finish}, because so many tasks are postponed. */
  boolean isFull() {
    return postponed.size() >= POSTPONED_MAX;
  }

  /** Returns when all tasks have succeeded. */
  void finish() throws Outcome {
    awaitIdle();
    for (Postponed each : postponed) {
      start(each.path, 0, each.task);
    }
    postponed.clear();
    awaitIdle();
    synchronized (lock) {
      throwFailure();
    }
  }

  /** Returns when no task runs, also after a failure. */
  void awaitIdle() {
    while (true) {
      CompletableFuture<Void> end;
      synchronized (lock) {
        if (running == 0) {
          return;
        }
        end = nextEnd;
      }
      awaitEnd(end);
    }
  }

  /** Each call of a task has a deadline of its own. */
  private void awaitEnd(CompletableFuture<Void> end) {
    threads.waits().await(end, Times.DEFAULT.operationNs());
  }

  @GuardedBy("lock")
  private void throwFailure() throws Outcome {
    if (failure != null) {
      throw failure;
    }
  }
}
