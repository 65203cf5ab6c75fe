package io.lockstep.tools.kubernetes;

import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Runs the steps of a loop, so that a failed step does not stop the others. The next round tries it
 * again. A line that each round repeats is logged once. Confined to the main thread.
 */
final class IsolatedSteps {
  private final Consumer<String> log;
  private Set<String> before = Set.of();
  private Set<String> now = new HashSet<>();

  /** One step. */
  interface Chore {
    void run() throws IOException, UserError, Outcome;
  }

  IsolatedSteps(Consumer<String> log) {
    this.log = log;
  }

  void attempt(Chore chore) {
    try {
      chore.run();
    } catch (IOException e) {
      say(IoReason.withFile(e));
    } catch (UncheckedIOException | UserError | Outcome e) {
      say(String.valueOf(e.getMessage()));
    }
  }

  void say(String line) {
    if (now.add(line) && !before.contains(line)) {
      log.accept(line);
    }
  }

  /** Ends a round. */
  void rest() throws InterruptedException {
    before = now;
    now = new HashSet<>();
    TimeUnit.SECONDS.sleep(3);
  }
}
