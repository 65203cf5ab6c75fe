package io.lockstep.tools.cli.output;

import java.util.Locale;

/** Formats an age for people. Immutable. */
public final class Age {
  private Age() {}

  /** The time as text, like {@code 12.3 s}. */
  public static String text(long ms) {
    return String.format(Locale.ROOT, "%d.%d s", ms / 1000, ms % 1000 / 100);
  }
}
