package io.lockstep.wire;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.StallRow;
import org.junit.jupiter.api.Test;

/** Tests which failures count as a stall. */
class StallsTest {
  private static final long SECOND_NS = 1_000_000_000L;

  private final Stalls stalls = new Stalls();

  private void fail(long inode, int... seconds) {
    for (int second : seconds) {
      stalls.onFailed(7, inode, "at " + second, second * SECOND_NS);
    }
  }

  @Test
  void progressOfOtherObjectsHidesNoStall() {
    fail(1, 0, 10);
    for (long inode = 2; inode < 1000; inode++) {
      fail(inode, 11);
    }
    stalls.onAdvanced(7, 2);
    fail(1, 20);
    assertThat(stalls.rows(21 * SECOND_NS))
        .containsExactly(
            StallRow.newBuilder()
                .setSet(7)
                .setInode(1)
                .setCause("at 20")
                .setFailures(3)
                .setAgeMs(21_000)
                .build());
    assertThat(stalls.rows(200 * SECOND_NS)).as("no longer tried").isEmpty();
  }

  @Test
  void briefRareOrAdvancingFailuresAreNoStall() {
    fail(1, 0, 1, 2, 3);
    fail(2, 3, 20);
    fail(3, 20, 30);
    stalls.onAdvanced(7, 3);
    fail(3, 40, 50);
    assertThat(stalls.rows(50 * SECOND_NS)).isEmpty();
  }
}
