package io.lockstep.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.MirrorPosition;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class CheckPassesTest {
  private static final long GIB = 1L << 30;
  private static final long DAY_MS = TimeUnit.DAYS.toMillis(1);

  private static boolean goesOn(long doneGib, long nowMs) {
    MirrorPosition.Builder pass = MirrorPosition.newBuilder().setTotalBytes(300 * GIB);
    return CheckPasses.isBehind(pass.setDoneBytes(doneGib * GIB).build(), nowMs);
  }

  @Test
  void passDoesAThirtiethEachDay() {
    assertThat(goesOn(9, 0)).isTrue();
    assertThat(goesOn(10, DAY_MS - 1)).isFalse();
    assertThat(goesOn(19, DAY_MS)).isTrue();
    assertThat(goesOn(20, DAY_MS)).isFalse();
  }

  @Test
  void passEndsOnItsLastDayThoughTheVolumeHasGrown() {
    assertThat(goesOn(900, 28 * DAY_MS)).isFalse();
    assertThat(goesOn(900, 29 * DAY_MS)).isTrue();
  }
}
