package io.lockstep.tools.events;

import io.lockstep.core.GroupTimeout;
import io.lockstep.core.RetryPause;
import io.lockstep.tools.cli.output.Age;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * The user's program that takes warnings. It gets each one on its standard input, never in its
 * command line. Immutable.
 *
 * @param command for {@code sh -c}
 * @param complaints receives a line for each failure
 */
public record WarningProgram(String command, long timeoutMs, Consumer<String> complaints) {

  private static final long KILL_MS = 5000;

  /** Runs the program until it succeeds, with growing pauses. */
  public void deliver(EventView warning) throws InterruptedException {
    RetryPause pauses = new RetryPause(TimeUnit.SECONDS.toNanos(1), TimeUnit.MINUTES.toNanos(5));
    while (true) {
      Optional<String> failure = run(warning);
      if (failure.isEmpty()) {
        return;
      }
      long pauseSeconds = TimeUnit.NANOSECONDS.toSeconds(pauses.nextNs());
      // The command is not named: it may contain a password.
      complaints.accept(
          "the program of --run "
              + failure.get()
              + "; it gets the warning again in "
              + pauseSeconds
              + " s");
      TimeUnit.SECONDS.sleep(pauseSeconds);
    }
  }

  /** Returns how the program has failed, if it has. */
  Optional<String> run(EventView warning) throws InterruptedException {
    byte[] input = (warning.json() + "\n").getBytes(StandardCharsets.UTF_8);
    long startNs = System.nanoTime();
    Process process;
    try {
      // Our stdout is only for events.
      process =
          new ProcessBuilder(
                  GroupTimeout.of(timeoutMs, List.of("sh", "-c", "exec >&2; " + command)))
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .redirectError(ProcessBuilder.Redirect.INHERIT)
              .start();
    } catch (IOException e) {
      return Optional.of("cannot be started: " + e.getMessage());
    }
    try (OutputStream in = process.getOutputStream()) {
      // An event is smaller than a pipe, so this does not block.
      in.write(input);
    } catch (IOException _) {
      // The program need not read its input. Its exit code decides.
    }
    boolean ended = process.waitFor(timeoutMs + KILL_MS, TimeUnit.MILLISECONDS);
    if (ended && process.exitValue() == 0) {
      return Optional.empty();
    }
    process.destroyForcibly();
    return Optional.of(
        System.nanoTime() - startNs >= TimeUnit.MILLISECONDS.toNanos(timeoutMs)
            ? "was killed after " + Age.text(timeoutMs) + " (--timeout)"
            : "has failed with exit code " + process.exitValue());
  }
}
