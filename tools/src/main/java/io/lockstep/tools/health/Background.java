package io.lockstep.tools.health;

import io.lockstep.core.DaemonThreads;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/** Runs work that may never return, on threads that do not keep the process alive. Immutable. */
final class Background {
  private Background() {}

  static <T> CompletableFuture<T> supply(String name, Supplier<T> work) {
    return CompletableFuture.supplyAsync(work, task -> DaemonThreads.start(name, task));
  }

  /** Returns {@code otherwise} if the result is late. */
  static <T> T await(CompletableFuture<T> result, long timeoutNs, T otherwise) {
    try {
      return result.get(timeoutNs, TimeUnit.NANOSECONDS);
    } catch (TimeoutException _) {
      return otherwise;
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return otherwise;
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
