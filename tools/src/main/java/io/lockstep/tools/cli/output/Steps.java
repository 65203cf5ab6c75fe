package io.lockstep.tools.cli.output;

import java.io.PrintWriter;
import java.util.Locale;
import java.util.function.Consumer;

/** Shows the steps of a command that starts or ends processes. Immutable. */
public final class Steps {
  private Steps() {}

  /** Prints each step with the seconds since this call. */
  public static Consumer<String> printedTo(PrintWriter err) {
    long startNs = System.nanoTime();
    return step -> {
      err.printf(
          Locale.ROOT, "%5.1f s  %s%n", (System.nanoTime() - startNs) / 1e9, Words.oneLine(step));
      err.flush();
    };
  }
}
