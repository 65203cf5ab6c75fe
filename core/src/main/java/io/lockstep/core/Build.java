package io.lockstep.core;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The software that a process runs.
 *
 * <p>Both parts travel as one text, in the fields named "version". A master of the first level logs
 * and stores that text, but would drop a field that it does not know. So all masters hold the same
 * records, whichever of them led when the process came. Immutable.
 *
 * @param version for people
 * @param level the highest {@link FeatureLevel} that it knows
 */
public record Build(String version, int level) {
  private static final Pattern TEXT = Pattern.compile("(?s)(.*) level ([1-9][0-9]{0,3})");

  /** This software. */
  public static Build current(String version) {
    return new Build(version, FeatureLevel.HIGHEST);
  }

  /** Reads a {@link #text}. Any other text is a version of the first level. */
  public static Build parse(String text) {
    Matcher parts = TEXT.matcher(text);
    return parts.matches()
        ? new Build(parts.group(1), Integer.parseInt(parts.group(2)))
        : new Build(text, FeatureLevel.FIRST);
  }

  public String text() {
    return version + " level " + level;
  }
}
