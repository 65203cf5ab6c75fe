package io.lockstep.tools.cli;

import java.io.PrintWriter;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Tells whether output goes to a terminal. Only the launcher can find out, not Java 17. Immutable.
 */
final class Terminal {
  private Terminal() {}

  static boolean isStderr() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL"));
  }

  static boolean isStdout() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL_OUT"));
  }

  /** Prints each step of a long command with the time since now, if somebody watches. */
  static Consumer<String> progress(PrintWriter err) {
    long startNs = System.nanoTime();
    return step -> {
      if (isStderr()) {
        err.printf(
            Locale.ROOT, "%5.1f s  %s%n", (System.nanoTime() - startNs) / 1e9, Words.oneLine(step));
        err.flush();
      }
    };
  }
}
