package io.lockstep.metadata.server.context;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;

/**
 * Lets sessions take turns on a pool of threads (round robin). A session with thousands of waiting
 * tasks delays a task of another session by one of them. The tasks of one session begin in their
 * order. Guarded by its own lock.
 */
public final class FairPool {
  private final Executor threads;
  private final int waitingMax;
  private final Object lock = new Object();

  /** The sessions that have waiting tasks, in the order of their turns. */
  @GuardedBy("lock")
  private final Map<Long, Queue<Runnable>> turns = new LinkedHashMap<>();

  @GuardedBy("lock")
  private int waiting;

  /**
   * @param threads must take {@code waitingMax} waiting tasks, until it is shut down
   */
  public FairPool(Executor threads, int waitingMax) {
    this.threads = threads;
    this.waitingMax = waitingMax;
  }

  /**
   * Runs a task when its session has its turn.
   *
   * @throws RejectedExecutionException if too many tasks wait, or the threads were shut down
   */
  public void execute(long session, Runnable task) {
    synchronized (lock) {
      if (waiting == waitingMax) {
        throw new RejectedExecutionException(waitingMax + " tasks are waiting");
      }
      waiting++;
      turns.computeIfAbsent(session, _ -> new ArrayDeque<>()).add(task);
    }
    threads.execute(() -> next().run());
  }

  private Runnable next() {
    synchronized (lock) {
      Long session = turns.keySet().iterator().next();
      Queue<Runnable> tasks = turns.remove(session);
      Runnable task = tasks.remove();
      if (!tasks.isEmpty()) {
        turns.put(session, tasks);
      }
      waiting--;
      return task;
    }
  }
}
