package io.lockstep.repro.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Prints the steps of a reproduction, and sees to it that there is one verdict: also after Ctrl-C,
 * and if a step fails or does not end. Guarded by its atomic and volatile fields.
 */
final class WatchedRun implements Consumer<String> {
  /** Longer than the waits of any step together, besides the load. */
  private static final long STEP_NS = TimeUnit.MINUTES.toNanos(5);

  private final OutputOptions output;
  private final Consumer<String> progress;
  private final AtomicBoolean concluded = new AtomicBoolean();
  private volatile String step = "the start";
  private volatile long stepNs = System.nanoTime();

  /** Runs a reproduction, which tells of its steps and of its report. */
  interface Run<R> {
    R run(Consumer<String> onStep, Consumer<R> onReport)
        throws UserError, IOException, Outcome, InterruptedException;
  }

  private WatchedRun(OutputOptions output) {
    this.output = output;
    this.progress = Terminal.progress(output.err());
  }

  /**
   * @param loadNs how long the load is meant to run
   */
  static <R> R watch(OutputOptions output, long loadNs, Consumer<R> print, Run<R> run)
      throws UserError, IOException, Outcome, InterruptedException {
    WatchedRun steps = new WatchedRun(output);
    Runtime.getRuntime().addShutdownHook(new Thread(() -> steps.tryGiveUp("interrupted")));
    Thread watch = new Thread(() -> steps.exitIfStuck(loadNs + STEP_NS), "repro-steps");
    watch.setDaemon(true);
    watch.start();
    try {
      return run.run(
          steps,
          report -> {
            if (!steps.concluded.getAndSet(true)) {
              print.accept(report);
            }
          });
    } catch (UserError | IOException | Outcome e) {
      if (steps.concluded.get()
          || (e instanceof UserError user && user.exitCode() != ExitCodes.FAILED)) {
        throw e;
      }
      throw UserError.failed(
          "%s", steps.inconclusive(e instanceof UserError ? e.getMessage() : e.toString()));
    } finally {
      steps.concluded.set(true);
    }
  }

  @Override
  public void accept(String text) {
    step = text;
    stepNs = System.nanoTime();
    if (!concluded.get()) {
      progress.accept(text);
    }
  }

  private void exitIfStuck(long limitNs) {
    while (!concluded.get() && System.nanoTime() - stepNs < limitNs) {
      LockSupport.parkNanos(TimeUnit.SECONDS.toNanos(1));
    }
    if (tryGiveUp("no progress for " + TimeUnit.NANOSECONDS.toMinutes(limitNs) + " minutes")) {
      System.exit(ExitCodes.FAILED);
    }
  }

  private String inconclusive(String reason) {
    return "INCONCLUSIVE: " + reason + "; the last step: " + step;
  }

  private boolean tryGiveUp(String reason) {
    if (concluded.getAndSet(true)) {
      return false;
    }
    PrintWriter out = output.isJson() ? output.err() : output.out();
    out.println(inconclusive(reason));
    out.flush();
    return true;
  }
}
