package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads a size or a duration as people type it, and checks its range. Each option and setting that
 * takes one has such a reader. Units may have any case and follow a space, and numbers may have a
 * decimal point. Immutable.
 */
public final class Quantity {
  private static final String NUMBER = "\\+?([0-9]{1,18}(?:\\.[0-9]{1,18})?|\\.[0-9]{1,18})";
  private static final Pattern TERM = Pattern.compile("\\G" + NUMBER + "\\h*([A-Za-z]+)\\h*");

  /**
   * @param units the worth of each unit, by its names in lower case
   * @param ambiguous units that other programs read in another way
   */
  private record Kind(
      String noun, String examples, Map<String, Long> units, Set<String> ambiguous) {}

  /** To systemd, M is a month. */
  private static final Kind DURATION =
      new Kind("a duration", "30s, 15min, 1h30m or 7d", durationUnits(), Set.of("M"));

  private static final Map<String, String> INTERVALS =
      Map.of(
          "hourly", "1h", "daily", "1d", "weekly", "1w", "hour", "1h", "day", "1d", "week", "1w");

  /** On networks, Mb is a megabit. */
  private static final Kind SIZE =
      new Kind("a size", "200MiB, 200MB or 1.5G", sizeUnits(), Set.of("Kb", "Mb", "Gb", "Tb"));

  private final Kind kind;
  private final String bareUnit;
  private final String min;
  private final String max;

  private Quantity(Kind kind, String bareUnit, String min, String max) {
    this.kind = kind;
    this.bareUnit = bareUnit;
    this.min = min;
    this.max = max;
  }

  /**
   * Reads a duration from {@code min} to {@code max}, in milliseconds. A number alone is seconds.
   */
  public static Quantity millis(String min, String max) {
    return new Quantity(DURATION, "s", min, max);
  }

  /** Reads a size from {@code min} to {@code max}, in bytes. A number alone is refused. */
  public static Quantity bytes(String min, String max) {
    return new Quantity(SIZE, "", min, max);
  }

  /** The same, but a number alone has this unit. */
  public Quantity withBareUnit(String unit) {
    return new Quantity(kind, unit, min, max);
  }

  /**
   * The value, rounded up. A size may end with {@code /s}, as rates are printed.
   *
   * @param name of the option or setting, for the error message
   */
  public long parse(String name, String text) throws UserError {
    BigDecimal value = value(text.strip());
    if (value == null || value.compareTo(value(min)) < 0 || value.compareTo(value(max)) > 0) {
      throw UserError.misuse(
          "%s is \"%s\", expected %s from %s to %s, written like %s",
          name, text, kind.noun(), min, max, kind.examples());
    }
    return value.setScale(0, RoundingMode.UP).longValueExact();
  }

  /** The sum of the terms, whose units have to fall; null if the text is anything else. */
  private @Nullable BigDecimal value(String text) {
    String plain =
        kind.equals(SIZE)
            ? text.replaceFirst("/s$", "")
            : INTERVALS.getOrDefault(text.toLowerCase(Locale.ROOT), text);
    String terms = plain.matches(NUMBER) ? plain + bareUnit : plain;
    BigDecimal sum = BigDecimal.ZERO;
    long previous = Long.MAX_VALUE;
    for (Matcher term = TERM.matcher(terms); term.find(); ) {
      Long unit = kind.units().get(term.group(2).toLowerCase(Locale.ROOT));
      if (unit == null || unit >= previous || kind.ambiguous().contains(term.group(2))) {
        return null;
      }
      sum = sum.add(new BigDecimal(term.group(1)).multiply(BigDecimal.valueOf(unit)));
      previous = unit;
      if (term.end() == terms.length()) {
        return sum;
      }
    }
    return null;
  }

  private static Map<String, Long> durationUnits() {
    Map<String, Long> units = new HashMap<>();
    add(units, 1, "ms", "msec");
    add(units, TimeUnit.SECONDS.toMillis(1), "s", "sec", "secs", "second", "seconds");
    add(units, TimeUnit.MINUTES.toMillis(1), "m", "min", "mins", "minute", "minutes");
    add(units, TimeUnit.HOURS.toMillis(1), "h", "hr", "hrs", "hour", "hours");
    add(units, TimeUnit.DAYS.toMillis(1), "d", "day", "days");
    add(units, TimeUnit.DAYS.toMillis(7), "w", "week", "weeks");
    return Map.copyOf(units);
  }

  /** As in GNU coreutils: K and KiB are 1024 bytes, KB is 1000. */
  private static Map<String, Long> sizeUnits() {
    Map<String, Long> units = new HashMap<>(Map.of("b", 1L));
    long binary = 1;
    long decimal = 1;
    for (String prefix : List.of("k", "m", "g", "t")) {
      binary *= 1024;
      decimal *= 1000;
      add(units, binary, prefix, prefix + "i", prefix + "ib");
      add(units, decimal, prefix + "b");
    }
    return Map.copyOf(units);
  }

  private static void add(Map<String, Long> units, long worth, String... names) {
    Stream.of(names).forEach(name -> units.put(name, worth));
  }
}
