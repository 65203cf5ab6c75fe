package io.lockstep.tools.room;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The ballast of a master, on a disk that is counted in MiB. */
class RoomRuleTest {
  private static final long DAEMON_LEAVES = 64;

  private final RoomRule rule = new RoomRule();
  private long free;
  private long ballast;
  private long wanted = 64;

  /** Something frees so much, or takes it. */
  private void change(long mib) {
    free += mib;
    long next = rule.onLook(free << 20, ballast << 20, wanted << 20) >> 20;
    free -= next - ballast;
    ballast = next;
  }

  private void fillTheVolume() {
    change(1000);
    change(DAEMON_LEAVES - free);
  }

  @Test
  void upgradeOnANearlyFullDiskTakesNoRoomAndRefusesNothing() {
    change(DAEMON_LEAVES);
    assertThat(rule.isShort()).isFalse();
    change(60);
    assertThat(ballast).isZero();
    change(36);
    assertThat(ballast).isEqualTo(32);
  }

  @Test
  void ballastFollowsTheSizeOfTheStore() {
    wanted = 300;
    change(1000);
    assertThat(ballast).isEqualTo(300);
    wanted = 100;
    change(0);
    assertThat(ballast).isEqualTo(100);
  }

  @Test
  void ballastGivesWayToTheMasterButNotToADaemon() {
    fillTheVolume();
    assertThat(rule.isShort()).isFalse();
    while (ballast > 0) {
      change(-3);
      assertThat(free).isBetween(48L, DAEMON_LEAVES);
    }
    assertThat(rule.isShort()).isTrue();
  }

  @Test
  void shortageEndsOnlyWhenTheBallastIsBack() {
    fillTheVolume();
    change(-50);
    assertThat(ballast).isEqualTo(22);
    change(30);
    assertThat(rule.isShort()).isTrue();
    change(20);
    assertThat(rule.isShort()).isFalse();
    assertThat(ballast).isEqualTo(64);
  }

  @Test
  @Tag("long")
  void wearingTheBallastDownIsCaught() {
    Patch.of("io.lockstep.tools.room.RoomRule", "reachedBytes + ENOUGH_BYTES", "ENOUGH_BYTES")
        .assertCaughtBy(() -> new RoomRuleTest().shortageEndsOnlyWhenTheBallastIsBack());
  }

  @Test
  void onlyAFailureOnAFullDiskIsWaitedOut() {
    Throwable noSpace = new IllegalStateException(new IOException("No space left on device"));
    Throwable other = new IOException("the Raft server has stopped");

    assertThat(MasterRoom.explains(noSpace, 50 << 20, false)).isTrue();
    assertThat(MasterRoom.explains(noSpace, 1 << 30, false)).isFalse();
    assertThat(MasterRoom.explains(other, 0, true)).isTrue();
    assertThat(MasterRoom.explains(other, 50 << 20, true)).isFalse();
  }
}
