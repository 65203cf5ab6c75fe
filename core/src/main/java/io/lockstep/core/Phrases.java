package io.lockstep.core;

import java.util.List;

/** Formats durations and lists for people. Immutable. */
public final class Phrases {
  private static final int NAMED_MAX = 5;

  private Phrases() {}

  /** Rounded down, like {@code 90 s} or {@code 3 days}. */
  public static String duration(long ms) {
    long seconds = ms / 1000;
    if (seconds < 7200) {
      return seconds < 120 ? seconds + " s" : seconds / 60 + " min";
    }
    return seconds < 172_800 ? seconds / 3600 + " h" : seconds / 86_400 + " days";
  }

  /** The first few, like {@code a, b, c, d, e and 95 more}. */
  public static String some(List<String> all, String separator) {
    return all.size() <= NAMED_MAX
        ? String.join(separator, all)
        : String.join(separator, all.subList(0, NAMED_MAX))
            + " and "
            + (all.size() - NAMED_MAX)
            + " more";
  }
}
