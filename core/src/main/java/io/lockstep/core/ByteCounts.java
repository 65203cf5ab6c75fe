package io.lockstep.core;

import java.util.Locale;

/** Formats sizes for people. Immutable. */
public final class ByteCounts {
  private static final String[] UNITS = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};

  private ByteCounts() {}

  /** Like {@code 1.5 GiB}. */
  public static String text(long count) {
    double shown = count;
    int unit = 0;
    while (shown >= 1024 && unit < UNITS.length - 1) {
      shown /= 1024;
      unit++;
    }
    return unit == 0 ? count + " B" : String.format(Locale.ROOT, "%.1f %s", shown, UNITS[unit]);
  }
}
