package io.lockstep.repro;

import io.lockstep.tools.UserError;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Random delays at the critical points of a mount, each between two bounds. Immutable. */
public final class Delays {
  /** The points where a mount can be delayed. Immutable. */
  public enum Point {
    /** Before a write reaches the eager lock. */
    ARRIVE,
    /** Before a flush reaches the eager lock. */
    FLUSH,
    /** Between the two steps of a flush: AFR has cancelled the timer, but not yet woken up. */
    WAKE,
    /** Before a request for a lease is sent. */
    LOCK,
    /** Before a release is sent. */
    UNLOCK;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  private record Bounds(long minMs, long maxMs) {}

  private static final Pattern FORM = Pattern.compile("([a-z]+)=(\\d{1,5})(?:\\.\\.(\\d{1,5}))?");
  private static final Bounds NONE = new Bounds(0, 0);

  /** The default delay stretches only the window of the bug. */
  private static final Bounds WAKE_DEFAULT = new Bounds(0, 20);

  private final Map<Point, Bounds> bounds;

  private Delays(Map<Point, Bounds> bounds) {
    this.bounds = bounds;
  }

  /**
   * @param texts each like {@code wake=0..20}, in ms
   */
  public static Delays parse(List<String> texts) throws UserError {
    Map<Point, Bounds> bounds = new EnumMap<>(Point.class);
    bounds.put(Point.WAKE, WAKE_DEFAULT);
    for (String text : texts) {
      Matcher form = FORM.matcher(text);
      Point point = form.matches() ? point(form.group(1)) : null;
      if (point == null) {
        throw UserError.misuse(
            "--delay is \"%s\", expected point=ms..ms with one of the points %s",
            text, Arrays.toString(Point.values()));
      }
      long min = Long.parseLong(form.group(2));
      long max = form.group(3) == null ? min : Long.parseLong(form.group(3));
      if (max < min) {
        throw UserError.misuse("--delay is \"%s\": %d ms is less than %d ms", text, max, min);
      }
      bounds.put(point, new Bounds(min, max));
    }
    return new Delays(bounds);
  }

  private static Point point(String name) {
    return Arrays.stream(Point.values())
        .filter(point -> point.toString().equals(name))
        .findFirst()
        .orElse(null);
  }

  /** The delays in the format that {@link #parse} accepts. */
  public List<String> texts() {
    return bounds.entrySet().stream()
        .map(e -> e.getKey() + "=" + e.getValue().minMs + ".." + e.getValue().maxMs)
        .toList();
  }

  /** A random delay for one pass of this point. */
  long drawNs(Point point) {
    Bounds drawn = bounds.getOrDefault(point, NONE);
    if (drawn.maxMs == 0) {
      return 0;
    }
    long minNs = TimeUnit.MILLISECONDS.toNanos(drawn.minMs);
    return ThreadLocalRandom.current()
        .nextLong(minNs, TimeUnit.MILLISECONDS.toNanos(drawn.maxMs) + 1);
  }
}
