package io.lockstep.tools.process;

import io.lockstep.core.AgentThread;
import io.lockstep.core.IoReason;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stops the process after a bug of its own or a failed store, because nothing that it does
 * afterwards can be trusted (I11). While it says why, other threads still run, but the connections
 * of the process carry nothing else. Any thread may call it.
 */
public final class Fatal implements AgentThread.FailureHandler {
  public static final Fatal INSTANCE = new Fatal();

  private static final Logger LOG = LoggerFactory.getLogger(Fatal.class);
  private static final int EXIT_CODE = 70;

  /** For the log and the last words, whose disk may hang. */
  private static final long SAYING_MS = 3_000;

  /** For each step of a restart that needs a disk. */
  private static final long RESTART_MS = 30_000;

  private volatile Consumer<String> lastWords = _ -> {};

  private volatile Predicate<Throwable> mendable = _ -> false;
  private volatile @Nullable Path readyFile;
  private volatile boolean halting;
  private final Semaphore firstFailure = new Semaphore(1);

  private Fatal() {}

  @Override
  public boolean isHalting() {
    return halting;
  }

  /** Sets who else learns the reason. */
  void beforeHalt(Consumer<String> listener) {
    lastWords = listener;
  }

  /** Sets the file that a restart removes; null = none. */
  void setReadyFile(@Nullable Path file) {
    readyFile = file;
  }

  /** Sets the failures after which the process starts again. The test may leave a note on disk. */
  void restartIf(Predicate<Throwable> test) {
    mendable = test;
  }

  /** Logs a bug with its stack trace, and an I/O error in one line. */
  @Override
  public void onFailure(String what, Throwable failure) {
    halting = true;
    end(
        line(what, failure),
        failure instanceof IOException ? null : failure,
        () -> mendable.test(failure));
  }

  /** A thread has died. During an orderly stop, it may only have met something that is closed. */
  void onUncaught(Thread thread, Throwable failure) {
    if (Lifetime.isStopping()) {
      LOG.warn("the thread {} failed during the stop", thread.getName(), failure);
    } else {
      onFailure("the thread " + thread.getName(), failure);
    }
  }

  /** With the innermost cause: Ratis wraps the error of the disk, and does not repeat it. */
  private static String line(String what, Throwable failure) {
    String line =
        what
            + (failure instanceof IOException reason
                ? ": " + IoReason.of(reason)
                : " failed: " + failure);
    for (Throwable cause = failure.getCause(); cause != null; cause = cause.getCause()) {
      if (cause.getCause() == null
          && cause.getMessage() != null
          && !line.contains(cause.getMessage())) {
        return line + ": " + cause.getMessage();
      }
    }
    return line;
  }

  /** Never returns, so the thread that has failed does nothing more. */
  void halt(String line, @Nullable Throwable bug) {
    end(line, bug, () -> false);
  }

  /** Like {@link #halt}, but the process then starts again: see {@link Restart}. */
  void restart(String line) {
    end(line, null, () -> true);
  }

  private void end(String line, @Nullable Throwable bug, Supplier<Boolean> restarts) {
    halting = true;
    // Later failures follow from the first one, and must not prevent its restart.
    firstFailure.acquireUninterruptibly();
    try {
      Executor threads = task -> new Thread(task, Thread.currentThread().getName()).start();
      boolean again =
          CompletableFuture.supplyAsync(restarts, threads)
              .exceptionally(_ -> false)
              .completeOnTimeout(false, RESTART_MS, TimeUnit.MILLISECONDS)
              .join();
      String words = (again ? "starting again: " : "stopping: ") + line;
      Runnable log =
          () -> {
            LOG.error("{}", words, bug);
            ProcessLog.flush();
            System.err.println("lockstep: " + words);
          };
      CompletableFuture.allOf(
              CompletableFuture.runAsync(log, threads),
              CompletableFuture.runAsync(() -> lastWords.accept(line), threads))
          .completeOnTimeout(null, SAYING_MS, TimeUnit.MILLISECONDS)
          .join();
      if (again && !Lifetime.isStopping()) {
        CompletableFuture.runAsync(this::startAgain, threads)
            .orTimeout(RESTART_MS, TimeUnit.MILLISECONDS)
            .join();
      }
    } finally {
      Runtime.getRuntime().halt(EXIT_CODE);
    }
  }

  private void startAgain() {
    try {
      if (readyFile != null) {
        Files.deleteIfExists(readyFile);
      }
      Restart.run();
      LOG.error("cannot start again: bash cannot be run");
    } catch (IOException | LinkageError e) {
      LOG.error("cannot start again: {}", e.toString());
    }
    ProcessLog.flush();
  }
}
