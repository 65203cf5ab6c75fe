package io.lockstep.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ReadLoadTest {
  private static final long MS = 1_000_000;
  private final ReadLoad load = new ReadLoad(0);

  @Test
  void shortPauseOfANearDaemonIsSoonForgotten() {
    load.onSent(0);
    load.onEnded(150 * MS, /* near= */ true);
    assertThat(load.keepsUp(700 * MS)).isFalse();
    assertThat(load.keepsUp(800 * MS)).isTrue();
  }

  @Test
  void silentDaemonLosesItsStreamsUntilWellAfterItsAnswer() {
    load.onSent(1_000 * MS);
    assertThat(load.keepsUp(1_050 * MS)).isTrue();
    assertThat(load.keepsUp(1_300 * MS)).isFalse();
    load.onEnded(5_000 * MS, /* near= */ false);
    assertThat(load.keepsUp(6_000 * MS)).isFalse();
    assertThat(load.keepsUp(15_000 * MS)).isTrue();
  }

  @Test
  void daemonThatAnswersSteadilyKeepsOneStream() {
    for (int i = 0; i < 8; i++) {
      load.onSent(0);
    }
    assertThat(load.keepsUp(0)).isFalse();
    for (long i = 1; i <= 8; i++) {
      load.onEnded(i * 50 * MS, /* near= */ false);
      assertThat(load.keepsUp(i * 50 * MS)).isTrue();
    }
  }

  @Test
  void fullTableForgetsOnlyIdleDaemons() {
    Map<String, ReadLoad> table = new HashMap<>();
    ReadLoad.at(table, "reading", 0).onSent(0);
    ReadLoad.at(table, "slow", 0).onSent(0);
    ReadLoad.at(table, "slow", 0).onEnded(500 * MS, /* near= */ false);
    for (int i = 0; i < 3 * ReadLoad.IDLE_MAX; i++) {
      ReadLoad.at(table, "gone-" + i, 600 * MS);
    }
    assertThat(table).hasSizeLessThanOrEqualTo(ReadLoad.IDLE_MAX).containsKeys("reading", "slow");
  }
}
