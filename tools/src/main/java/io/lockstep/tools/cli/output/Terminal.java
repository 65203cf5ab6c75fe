package io.lockstep.tools.cli.output;

import java.io.PrintWriter;
import java.util.function.Consumer;

/**
 * Tells whether output goes to a terminal. Only the launcher can find out for each stream.
 * Immutable.
 */
public final class Terminal {
  private Terminal() {}

  public static boolean isStderr() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL"));
  }

  public static boolean isStdout() {
    return "1".equals(System.getenv("LOCKSTEP_TERMINAL_OUT"));
  }

  /** Whether a person can read a question and answer it: nothing is redirected. */
  static boolean isInteractive() {
    return isStderr() && isStdout() && "1".equals(System.getenv("LOCKSTEP_TERMINAL_IN"));
  }

  /** Prints each step of a long command with the time since now, if somebody watches. */
  public static Consumer<String> progress(PrintWriter err) {
    return isStderr() ? Steps.printedTo(err) : _ -> {};
  }
}
