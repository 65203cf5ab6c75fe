package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import java.time.DateTimeException;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.temporal.TemporalAdjusters;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads a time in the past as people type it. A day, minute or second stands for its end: "14:00"
 * includes what a schedule made a moment after the hour. Immutable.
 */
public final class PastTime {
  private static final Duration AGE_MAX = Duration.ofDays(36_500);
  private static final Quantity AGE = Quantity.millis("0s", AGE_MAX.toDays() + "d");
  private static final Pattern CALENDAR =
      Pattern.compile(
          "(?<day>\\d{4}-\\d\\d?-\\d\\d?|(?:last )?[a-z]+)?"
              + "(?:(?:^|t| | at )(?<hour>\\d\\d?)(?=:| ?[ap]m)"
              + "(?::(?<minute>\\d\\d)(?::(?<second>\\d\\d)(?:[.,]\\d+)?)?)?(?: ?(?<half>[ap])m)?)?"
              + " ?(?<zone>z|utc|[+-]\\d\\d(?::?\\d\\d)?)?");

  /** As in the names of scheduled snapshots. */
  private static final Pattern COMPACT =
      Pattern.compile("^(\\d{4})(\\d\\d)(\\d\\d)t(\\d\\d)(\\d\\d)(\\d\\d)");

  private record Span(Instant first, Instant last) {
    static Span at(Instant instant) {
      return new Span(instant, instant);
    }
  }

  private PastTime() {}

  /**
   * Returns nothing if the text is no time, or one that has not begun.
   *
   * @param now also gives the zone, unless the text names one
   */
  public static Optional<Instant> parse(String text, ZonedDateTime now) {
    return span(text, now).map(Span::last);
  }

  /**
   * Reads how far to look back: an age, or a time, which here stands for its beginning.
   *
   * @param name of the option, for the error message
   */
  public static long ageMs(String name, String text, ZonedDateTime now) throws UserError {
    try {
      return AGE.parse(name, text);
    } catch (UserError _) {
      Span span =
          span(text, now)
              .orElseThrow(() ->
                  UserError.misuse(
                      "%s is \"%s\", expected a duration or a past time, written like 15min, 7d, yesterday, 14:00 or 2026-03-01",
                      name, text));
      return Math.min(Duration.between(span.first, now).toMillis(), AGE_MAX.toMillis());
    }
  }

  private static Optional<Span> span(String text, ZonedDateTime now) {
    String plain = text.strip().replaceAll("\\h+", " ");
    if (plain.equalsIgnoreCase("now")) {
      return Optional.of(Span.at(now.toInstant()));
    }
    // A number alone could be an hour, a year or an age.
    if (plain.matches("[-+.\\d]?[.\\d]*( ago)?")) {
      return Optional.empty();
    }
    Matcher calendar =
        CALENDAR.matcher(
            COMPACT.matcher(plain.toLowerCase(Locale.ROOT)).replaceFirst("$1-$2-$3t$4:$5:$6"));
    try {
      if (calendar.matches()) {
        return onCalendar(calendar, now);
      }
      String age = plain.replaceAll("(?i)^-| ago$", "").replaceFirst("(?i)^an? ", "1 ");
      return Optional.of(Span.at(now.toInstant().minusMillis(AGE.parse("the age", age))));
    } catch (DateTimeException | UserError _) {
      return Optional.empty();
    }
  }

  private static Optional<Span> onCalendar(Matcher typed, ZonedDateTime now) {
    String day = typed.group("day");
    boolean wholeDay = typed.group("hour") == null;
    if (day == null && wholeDay) {
      return Optional.empty();
    }
    ZoneId zone =
        typed.group("zone") == null
            ? now.getZone()
            : ZoneId.of(typed.group("zone").toUpperCase(Locale.ROOT));
    LocalDate today = now.withZoneSameInstant(zone).toLocalDate();
    ZonedDateTime start =
        ZonedDateTime.of(day == null ? today : date(day, today), time(typed), zone);
    if (day == null && start.isAfter(now)) {
      start = start.minusDays(1);
    }
    ZonedDateTime next =
        wholeDay ? start.plusDays(1) : start.plusSeconds(typed.group("second") == null ? 60 : 1);
    return start.isAfter(now)
        ? Optional.empty()
        : Optional.of(new Span(start.toInstant(), next.toInstant().minusMillis(1)));
  }

  private static LocalDate date(String day, LocalDate today) {
    String word = day.replace("last ", "").toUpperCase(Locale.ROOT);
    for (DayOfWeek weekday : DayOfWeek.values()) {
      if (word.length() >= 3 && weekday.name().startsWith(word)) {
        return today.with(TemporalAdjusters.previous(weekday));
      }
    }
    return switch (day) {
      case "today" -> today;
      case "yesterday" -> today.minusDays(1);
      default -> LocalDate.parse(day.replaceAll("-(\\d)\\b", "-0$1"));
    };
  }

  private static LocalTime time(Matcher typed) {
    int hour = number(typed, "hour");
    String half = typed.group("half");
    if (half != null) {
      if (hour < 1 || hour > 12) {
        throw new DateTimeException("no hour of half a day: " + hour);
      }
      hour = hour % 12 + (half.equals("p") ? 12 : 0);
    }
    return LocalTime.of(hour, number(typed, "minute"), number(typed, "second"));
  }

  private static int number(Matcher typed, String group) {
    return typed.group(group) == null ? 0 : Integer.parseInt(typed.group(group));
  }
}
