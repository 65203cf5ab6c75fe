package io.lockstep.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class RetryPauseTest {
  private final RetryPause pause = new RetryPause(100, 350);

  @Test
  void pauseDoublesUpToItsLimitAndBeginsAnewAfterASuccess() {
    assertThat(pause.isOver(-5_000)).as("nothing was refused").isTrue();
    long nowNs = 7;
    for (long expectedNs : new long[] {100, 200, 350, 350}) {
      pause.onRefused(nowNs);
      assertThat(pause.isOver(nowNs + expectedNs - 1)).isFalse();
      assertThat(pause.isOver(nowNs + expectedNs)).isTrue();
      nowNs += expectedNs;
    }
    pause.onDone();
    assertThat(pause.isOver(nowNs)).isTrue();
    pause.onRefused(nowNs);
    assertThat(pause.isOver(nowNs + 100)).isTrue();
  }

  @Test
  void repeatBeginsTheNextPause() {
    assertThat(LongStream.range(0, 1_100).filter(pause::tryRepeat))
        .containsExactly(0L, 100L, 300L, 650L, 1_000L);
  }

  @Test
  void limitOfRandomPausesRisesFromAQuarter() {
    RetryPause longest = new RetryPause(20, 500, () -> 1);
    assertThat(LongStream.generate(longest::nextNs).limit(100))
        .startsWith(60L, 126L, 130L)
        .isSorted()
        .endsWith(500L);
    longest.onDone();
    assertThat(LongStream.generate(longest::nextNs).limit(2)).containsExactly(60L, 126L);
    assertThat(LongStream.generate(new RetryPause(20, 500, () -> 0)::nextNs).limit(9))
        .containsOnly(20L);
  }
}
