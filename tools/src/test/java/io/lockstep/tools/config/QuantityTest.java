package io.lockstep.tools.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.tools.UserError;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class QuantityTest {
  private static final Quantity SIZE = Quantity.bytes("1MiB", "1TiB");
  private static final Quantity DURATION = Quantity.millis("1ms", "2w");

  @ParameterizedTest
  @CsvSource({
    "200M, 209715200",
    "200MB, 200000000",
    "200 MiB, 209715200",
    "200mib, 209715200",
    "200.0 MiB/s, 209715200",
    "1.5GiB, 1610612736",
    "1024k, 1048576",
    "1Ti, 1099511627776"
  })
  void readsSizes(String text, long bytes) throws UserError {
    assertThat(SIZE.parse("size", text)).isEqualTo(bytes);
  }

  @ParameterizedTest
  @CsvSource({
    "500ms, PT0.5S",
    "60, PT1M",
    "+060, PT1M",
    "60s, PT1M",
    "5m, PT5M",
    "30min, PT30M",
    "1h30m, PT90M",
    "1 Hour 30 minutes, PT90M",
    "1.5h, PT90M",
    "7d, P7D",
    "1w, P7D"
  })
  void readsDurations(String text, Duration duration) throws UserError {
    assertThat(DURATION.parse("time", text)).isEqualTo(duration.toMillis());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "2000000", "200Mb/s", "1,5GiB", "1 200MiB", "-2G", "2TiB", "1KiB"})
  void refusesUnclearSizesAndThoseOutOfRange(String text) {
    assertThatThrownBy(() -> SIZE.parse("size", text))
        .hasMessageStartingWith("size is \"%s\", expected a size from 1MiB to 1TiB", text);
  }

  @ParameterizedTest
  @ValueSource(strings = {"0", "1M", "1h30", "1m2d", "1:30", "5s/s", "h", "999999999999999999w"})
  void refusesUnclearDurationsAndThoseOutOfRange(String text) {
    assertThatThrownBy(() -> DURATION.parse("time", text))
        .hasMessageStartingWith("time is \"%s\", expected a duration from 1ms to 2w", text);
  }
}
