package io.lockstep.tools.cli.output;

import java.io.PrintWriter;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Tells whether output goes to a terminal. Only the launcher can find out, not Java 17. Immutable.
 */
public final class Terminal {
  private Terminal() {}

  public static boolean isStderr() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL"));
  }

  public static boolean isStdout() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL_OUT"));
  }

  /** Prints each step of a long command with the time since now, if somebody watches. */
  public static Consumer<String> progress(PrintWriter err) {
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
