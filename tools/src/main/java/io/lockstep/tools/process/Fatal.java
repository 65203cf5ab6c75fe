package io.lockstep.tools.process;

import io.lockstep.core.AgentThread;
import io.lockstep.core.IoReason;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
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

  private volatile Consumer<String> lastWords = line -> {};

  private volatile boolean halting;

  private Fatal() {}

  @Override
  public boolean isHalting() {
    return halting;
  }

  /** Sets who else learns the reason. */
  void beforeHalt(Consumer<String> listener) {
    lastWords = listener;
  }

  /** Logs a bug with its stack trace, and an I/O error in one line. */
  @Override
  public void onFailure(String what, Throwable failure) {
    halting = true;
    halt(line(what, failure), failure instanceof IOException ? null : failure);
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
    halting = true;
    try {
      Runnable log =
          () -> {
            LOG.error("stopping: {}", line, bug);
            System.err.println("lockstep: stopping: " + line);
          };
      Executor threads = task -> new Thread(task, Thread.currentThread().getName()).start();
      CompletableFuture.allOf(
              CompletableFuture.runAsync(log, threads),
              CompletableFuture.runAsync(() -> lastWords.accept(line), threads))
          .orTimeout(SAYING_MS, TimeUnit.MILLISECONDS)
          .join();
    } finally {
      Runtime.getRuntime().halt(EXIT_CODE);
    }
  }
}
