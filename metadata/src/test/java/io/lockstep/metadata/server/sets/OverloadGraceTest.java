package io.lockstep.metadata.server.sets;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class OverloadGraceTest {
  private static final long S = 1_000_000_000;

  private final OverloadGrace crowding = new OverloadGrace();

  @Test
  void closedConnectionIsExcusedButNoErrorOfTheDisk() {
    crowding.onHeartbeat(true, S);

    assertThat(crowding.tryExcuse(ErrorCode.DISCONNECTED, 2 * S)).isTrue();
    assertThat(crowding.tryExcuse(ErrorCode.IO_ERROR, 2 * S)).isFalse();
    assertThat(crowding.tryExcuse(ErrorCode.DISCONNECTED, 4 * S)).as("it may be dead").isFalse();
  }

  @Test
  void onlyADaemonThatHasJustBeenCrowdedIsExcused() {
    crowding.onHeartbeat(false, 0);
    assertThat(crowding.tryExcuse(ErrorCode.TIMED_OUT, S)).isFalse();

    crowding.onHeartbeat(true, 2 * S);
    crowding.onHeartbeat(false, 3 * S);
    assertThat(crowding.tryExcuse(ErrorCode.TIMED_OUT, 4 * S)).isTrue();
    assertThat(crowding.tryExcuse(ErrorCode.TIMED_OUT, 6 * S))
        .as("it has been frozen for four seconds")
        .isFalse();
  }

  @Test
  void reportsThatGoOnForAMinuteCount() {
    for (long second = 0; second < 80; second += 4) {
      crowding.onHeartbeat(true, second * S);
      assertThat(crowding.tryExcuse(ErrorCode.TIMED_OUT, second * S)).isEqualTo(second < 60);
    }

    crowding.onHeartbeat(true, 100 * S);
    assertThat(crowding.tryExcuse(ErrorCode.TIMED_OUT, 100 * S)).as("the next crowd").isTrue();
  }

  @Test
  @Tag("long")
  void excusingForEverIsCaught() {
    Patch.of(OverloadGrace.class, "nowNs - firstReportNs < EXCUSED_MAX_NS", "true")
        .assertCaughtBy(() -> new OverloadGraceTest().reportsThatGoOnForAMinuteCount());
  }
}
