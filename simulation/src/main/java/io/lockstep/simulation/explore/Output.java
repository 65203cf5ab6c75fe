package io.lockstep.simulation.explore;

import java.io.PrintWriter;

/** How the commands of {@code lockstep explore} show their work. Immutable. */
final class Output {
  enum Format {
    table,
    json
  }

  private Output() {}

  static void print(Explorer.Found found, PrintWriter out) {
    out.printf("%s, after %d steps:%n", found.kind(), found.trace().size());
    int number = 0;
    for (World.Step step : found.trace()) {
      String words = step.event() + (step.effects().isEmpty() ? "" : "; " + step.effects());
      out.printf("%3d  %-80s %s%n", ++number, words, step.state());
    }
    out.printf("%s%n%n", found.message());
  }

  /** Only the launcher can find out whether somebody watches. */
  static void tellProgress(long states) {
    if ("1".equals(System.getenv("LOCKSTEP_TERMINAL"))) {
      System.err.print("\r" + states + " states ");
    }
  }
}
