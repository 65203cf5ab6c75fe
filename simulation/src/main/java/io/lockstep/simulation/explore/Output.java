package io.lockstep.simulation.explore;

/** How the commands of {@code lockstep explore} show their work. Immutable. */
final class Output {
  enum Format {
    table,
    json
  }

  private Output() {}

  /** Only the launcher can find out whether somebody watches. */
  static void tellProgress(long states) {
    if ("1".equals(System.getenv("LOCKSTEP_TERMINAL"))) {
      System.err.print("\r" + states + " states ");
    }
  }
}
