package io.lockstep.fs.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Clock;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.Reply;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ClusterClockTest implements Clock {
  private static final long MS = 1_000_000;
  private static final long HOUR = 3_600_000 * MS;

  private final ClusterClock clock = new ClusterClock(this);
  private long nowNs = -77;
  private long ownAheadNs;
  private long leaderNs = 1_000 * HOUR;

  @Override
  public long nowNs() {
    return nowNs;
  }

  @Override
  public long wallTimeNs() {
    return leaderNs + ownAheadNs;
  }

  private void pass(long durationNs) {
    nowNs += durationNs;
    leaderNs += durationNs;
  }

  private long ask(long thereNs, long backNs) {
    long sentNs = nowNs;
    pass(thereNs);
    Reply reply = Reply.newBuilder().setWallTimeNs(leaderNs).build();
    pass(backNs);
    clock.onAnswer(sentNs, reply);
    return reply.getWallTimeNs();
  }

  @Test
  void onTheLeadersMachineItShowsTheSystemClock() {
    Random random = new Random(1);
    for (int i = 0; i < 1_000; i++) {
      ask(random.nextLong(20 * MS), random.nextLong(20 * MS));
      pass(random.nextLong(2_000 * MS));
      assertThat(clock.wallTimeNs()).isEqualTo(leaderNs);
    }
  }

  @Test
  void driftingClockRisesBetweenTheLastAnswerAndTheLeader() {
    Random random = new Random(1);
    long shownNs = 0;
    for (int i = 0; i < 2_000; i++) {
      ownAheadNs = random.nextBoolean() ? HOUR : -HOUR;
      long toldNs = ask(random.nextLong(MS), random.nextLong(i % 9 == 0 ? 5_000 * MS : MS));
      long idleNs = random.nextLong(2_000 * MS);
      pass(idleNs);
      nowNs += idleNs / (i < 1_000 ? 20_000 : -20_000);
      long beforeNs = shownNs;
      shownNs = clock.wallTimeNs();
      assertThat(shownNs).isBetween(toldNs, leaderNs).isGreaterThan(beforeNs);
    }
    assertThat(leaderNs - shownNs).isLessThan(3 * MS);
  }

  @Test
  @Tag("long")
  void believingAnOwnClockThatIsBehindIsCaught() {
    Patch.of(ClusterClock.class, "ownNs >= lowerNs &&", "")
        .assertCaughtBy(
            () -> new ClusterClockTest().driftingClockRisesBetweenTheLastAnswerAndTheLeader());
  }

  @Test
  void slowAnswerDoesNotVouchForTheOwnClock() {
    ownAheadNs = 3_000 * MS;
    ask(5_000 * MS, MS);
    assertThat(clock.wallTimeNs()).isEqualTo(leaderNs - MS);
  }

  @Test
  void followsANewLeaderAndNoLateAnswerOfTheFormerOne() {
    ownAheadNs = 5 * HOUR;
    long sentNs = nowNs;
    long formerNs = ask(MS, MS);
    assertThat(clock.wallTimeNs()).isEqualTo(formerNs);
    leaderNs -= HOUR;
    long toldNs = ask(MS, MS);
    clock.onAnswer(sentNs, Reply.newBuilder().setWallTimeNs(formerNs).build());
    assertThat(clock.wallTimeNs()).isEqualTo(toldNs);
  }

  @Test
  void smallStepBackIsWaitedOut() {
    ask(MS, MS);
    long beforeNs = clock.wallTimeNs();
    leaderNs -= 500 * MS;
    ask(MS, MS);
    assertThat(clock.wallTimeNs()).isEqualTo(beforeNs + 1);
  }
}
