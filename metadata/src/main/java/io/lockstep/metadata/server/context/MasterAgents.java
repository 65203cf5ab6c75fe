package io.lockstep.metadata.server.context;

import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Clock;
import io.lockstep.core.DaemonThreads;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The threads that a master runs on; in tests, the simulator's one thread. Immutable.
 *
 * @param control decides everything except names
 * @param commit packs operations into log entries
 * @param queries runs queries
 * @param onStart starts the threads
 * @param onClose stops the threads
 */
public record MasterAgents(
    Agent control, Agent commit, Pool queries, Runnable onStart, Runnable onClose) {
  private static final int INBOX_MAX = 16_384;

  /** More than the network lets in, so that no client can take all places. */
  private static final int QUERIES_WAITING_MAX = 16_384;

  private static final long CLOSE_SECONDS = 5;

  /** Threads that all sessions share. */
  public interface Pool {
    /**
     * Runs a task, or throws RejectedExecutionException if too many wait.
     *
     * @param session for which the task works; 0 = none
     */
    void execute(long session, Runnable task);
  }

  /** Creates the threads of production. */
  public static MasterAgents threads(
      Clock clock, int queryThreads, AgentThread.FailureHandler failures) {
    AgentThread control = new AgentThread("master", clock, INBOX_MAX, failures);
    AgentThread commit = new AgentThread("master-commit", clock, INBOX_MAX, failures);
    ThreadPoolExecutor queries = queryPool(queryThreads);
    return new MasterAgents(
        control,
        commit,
        new FairPool(queries, QUERIES_WAITING_MAX)::execute,
        () -> {
          control.start();
          commit.start();
        },
        () -> {
          close(queries);
          commit.close();
          control.close();
        });
  }

  private static ThreadPoolExecutor queryPool(int threads) {
    AtomicInteger count = new AtomicInteger();
    return new ThreadPoolExecutor(
        threads,
        threads,
        1,
        TimeUnit.MINUTES,
        new ArrayBlockingQueue<>(QUERIES_WAITING_MAX),
        task -> DaemonThreads.unstarted("master-query-" + count.incrementAndGet(), task));
  }

  private static void close(ThreadPoolExecutor queries) {
    queries.shutdown();
    try {
      if (!queries.awaitTermination(CLOSE_SECONDS, TimeUnit.SECONDS)) {
        queries.shutdownNow();
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
  }
}
