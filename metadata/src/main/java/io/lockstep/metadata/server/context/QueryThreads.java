package io.lockstep.metadata.server.context;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.store.MasterDamage;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Runs the work of queries on a small thread pool. Immutable.
 *
 * @param onFailure gets what a task throws
 */
public record QueryThreads(MasterAgents.Pool pool, BiConsumer<String, Throwable> onFailure) {
  /**
   * Runs a task for a session. {@code failed} gets a code if there is no room, or the task throws.
   */
  public void execute(long session, Runnable task, Consumer<ErrorCode> failed) {
    try {
      pool.execute(
          session,
          () -> {
            try {
              task.run();
            } catch (RuntimeException | Error e) {
              // After damage, the caller tries again at the next leader.
              failed.accept(
                  e.getCause() instanceof MasterDamage ? ErrorCode.NOT_LEADER : ErrorCode.IO_ERROR);
              onFailure.accept("a query", e);
            }
          });
    } catch (RejectedExecutionException _) {
      failed.accept(ErrorCode.BUSY);
    }
  }
}
