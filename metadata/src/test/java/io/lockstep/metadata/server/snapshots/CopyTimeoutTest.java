package io.lockstep.metadata.server.snapshots;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CopyTimeoutTest {
  private static final long MINUTE_NS = CopyTimeout.STALLED_NS_MAX;

  private final CopyTimeout patience = new CopyTimeout();

  @Test
  void minuteBeginsAfterTheLastProgress() {
    patience.onStalled(5 * MINUTE_NS);
    assertThat(patience.isOver(5 * MINUTE_NS)).as("one failure, however slow").isFalse();
    patience.onBroken(10 * MINUTE_NS);
    patience.onStalled(11 * MINUTE_NS - 1);
    assertThat(patience.isOver(11 * MINUTE_NS - 1)).isFalse();
    assertThat(patience.isOver(11 * MINUTE_NS)).isTrue();
  }

  @Test
  void copyThatAlwaysBreaksIsGivenUp() {
    patience.onBroken(0);
    patience.onAdvanced();
    for (int i = 0; i < CopyTimeout.BROKEN_TRIES_MAX; i++) {
      assertThat(patience.isOver(0)).isFalse();
      patience.onBroken(0);
    }
    assertThat(patience.isOver(0)).isTrue();
  }
}
