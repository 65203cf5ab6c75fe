package io.lockstep.tools.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.tools.UserError;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PastTimeTest {
  /** The Monday after the clocks went forward. */
  private static final ZonedDateTime NOW =
      ZonedDateTime.parse("2026-03-30T12:00+02:00[Europe/Berlin]");

  @ParameterizedTest
  @CsvSource({
    "now, 30T10:00:00",
    "2h, 30T08:00:00",
    "-90min, 30T08:30:00",
    "3 days ago, 27T10:00:00",
    "an hour ago, 30T09:00:00",
    "9:30, 30T07:30:59.999",
    "14:00, 29T12:00:59.999",
    "12am, 29T22:00:59.999",
    "Yesterday, 29T21:59:59.999",
    "yesterday at 2 PM, 29T12:00:59.999",
    "today, 30T21:59:59.999",
    "monday, 23T22:59:59.999",
    "last sat 8:00, 28T07:00:59.999",
    "2026-3-1, 01T22:59:59.999",
    "2026-03-01 14:00 UTC, 01T14:00:59.999",
    "2026-03-01T14:00:05Z, 01T14:00:05.999",
    "20260301T140005Z, 01T14:00:05.999",
    "2026-03-01 14:00:05.123456789 -0500, 01T19:00:05.999"
  })
  void timeStandsForItsEnd(String typed, String utc) {
    assertThat(PastTime.parse(typed, NOW)).contains(Instant.parse("2026-03-" + utc + "Z"));
  }

  @ParameterizedTest
  @CsvSource({
    "7200, 2",
    "2h ago, 2",
    "today, 12",
    "yesterday, 35",
    "2026-03-28, 59",
    "9:00, 3",
    "Daily, 24"
  })
  void lookingBackIncludesAllOfThatTime(String typed, long hours) throws UserError {
    assertThat(PastTime.ageMs("--since", typed, NOW)).isEqualTo(TimeUnit.HOURS.toMillis(hours));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "14",
        "2026",
        "-5",
        "5 ago",
        "25:00",
        "13pm",
        "2026-02-30",
        "2026-03-31",
        "tomorrow",
        "1M",
        "03/01/2026",
        "+02:00",
        "9:00 +99"
      })
  void ambiguousImpossibleAndFutureTimesAreRefused(String typed) {
    assertThat(PastTime.parse(typed, NOW)).isEmpty();
  }
}
