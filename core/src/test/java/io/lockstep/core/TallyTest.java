package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TallyTest {
  private final Tally tally = new Tally();

  @ParameterizedTest
  @CsvSource({
    "0, 10000",
    "10000, 10000",
    "10001, 20000",
    "3000000, 5000000",
    "99000000000, 50000000000"
  })
  void durationIsRoundedUpToABound(long durationNs, long boundNs) {
    tally.onEnded(durationNs, true);
    assertThat(tally.totals().percentileNs(50)).isEqualTo(boundNs);
  }

  @Test
  void percentileShowsSlowOperationsOnlyIfTheyAreEnough() {
    assertThat(tally.totals().percentileNs(99)).isZero();
    IntStream.range(0, 99).forEach(i -> tally.onEnded(10_000, true));
    tally.onEnded(1_000_000, true);
    assertThat(tally.totals().percentileNs(99)).isEqualTo(10_000);
    tally.onEnded(1_000_000, true);
    assertThat(tally.totals().percentileNs(99)).isEqualTo(1_000_000);
  }
}
