package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;

/** Checks numbers on the command line against their bounds. Immutable. */
public final class Bounds {
  private Bounds() {}

  /** Returns the value. Fails as misuse if it is not in {@code min} to {@code max}. */
  public static int within(String option, int value, int min, int max) throws UserError {
    if (value < min || value > max) {
      throw UserError.misuse("%s is %d, expected %d to %d", option, value, min, max);
    }
    return value;
  }
}
