package io.lockstep.replication.session;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Blocks a caller's thread until a result is there. Tests on virtual time bring their own. */
public interface Waits {
  /** As a timeout: none. It can still be added to any time. */
  long ENDLESS_NS = Long.MAX_VALUE / 4;

  /** Waits until {@code future} is done, at most {@code timeoutNs}. False if it is not. */
  boolean await(CompletableFuture<?> future, long timeoutNs);

  /**
   * How much of this time is left to the calling thread. An operation that waits several times has
   * it once for all its waits.
   *
   * @param operationNs the time of a whole operation
   */
  default long leftNs(long operationNs) {
    return operationNs;
  }

  /**
   * The operation of the calling thread has done one of many steps, and gets its whole time again.
   */
  default void onProgress() {}

  /** Whether the calls of programs wait for the cluster without a deadline (I10). */
  default boolean isHard() {
    return false;
  }

  /** As {@link #await}, for a result that needs the cluster. Also ends at {@link #isGivenUp}. */
  default boolean awaitCluster(CompletableFuture<?> future, long timeoutNs) {
    return await(future, timeoutNs);
  }

  /** Whether the calling thread is to stop waiting, mostly because its program is killed. */
  default boolean isGivenUp() {
    return false;
  }

  /** Also gives up the calling thread's waits under this condition, until it passes null. */
  default void giveUpIf(@Nullable BooleanSupplier condition) {}

  /** Pauses before the cluster is asked again. False if the operation is given up. */
  default boolean tryPause(long pauseNs) {
    awaitCluster(new CompletableFuture<>(), pauseNs);
    return !isGivenUp();
  }

  /** Parks the thread. An interrupt does not end the wait, and is kept for the caller. */
  Waits PARK =
      (future, timeoutNs) -> {
        boolean interrupted = false;
        long endNs = System.nanoTime() + timeoutNs;
        try {
          while (true) {
            try {
              future.get(endNs - System.nanoTime(), TimeUnit.NANOSECONDS);
              return true;
            } catch (InterruptedException _) {
              interrupted = true;
            } catch (ExecutionException _) {
              return true;
            } catch (TimeoutException _) {
              return false;
            }
          }
        } finally {
          if (interrupted) {
            Thread.currentThread().interrupt();
          }
        }
      };
}
