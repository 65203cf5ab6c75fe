package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Tally;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class TopViewTest {
  private static final ClusterStatusReply STATUS =
      ClusterStatusReply.newBuilder()
          .addVolumes(VolumeRow.newBuilder().setName("demo"))
          .addSessions(SessionRow.newBuilder().setSession(1).setVolume("demo"))
          .addSessions(SessionRow.newBuilder().setSession(2).setVolume("demo"))
          .build();

  /** So many writes of 100 bytes and 1 ms until that second. */
  private static Activity writes(int count, long second) {
    Tally tally = new Tally();
    IntStream.range(0, count).forEach(i -> tally.onEnded(1_000_000, true));
    tally.onWritten(100L * count);
    return Convert.message(tally.totals(), TimeUnit.SECONDS.toNanos(second));
  }

  private static TopView view(Map<Long, Activity> before, Map<Long, Activity> after) {
    return TopView.between(
        new TopView.Reading(STATUS, before, Map.of()),
        new TopView.Reading(STATUS, after, Map.of()));
  }

  @Test
  void volumeIsTheSumOfItsMountsEachByItsOwnClock() {
    TopView view =
        view(
            Map.of(1L, writes(5, 1), 2L, writes(0, 70)),
            Map.of(1L, writes(25, 3), 2L, writes(9, 73)));
    assertThat(view.mounts())
        .map(line -> line.load().operationsPerSecond())
        .containsExactly(10.0, 3.0);
    assertThat(view.volumes().get(0).load())
        .isEqualTo(new TopView.Load(13, 0, 1300, 1_000_000, 1_000_000));
  }

  @Test
  void loadOfANewSilentOrRestartedMountIsUnknown() {
    Map<Long, Activity> after = Map.of(1L, writes(5, 3));
    assertThat(view(Map.of(), after).mounts().get(0).load()).isNull();
    assertThat(view(after, after).mounts().get(0).load()).isNull();
    assertThat(view(Map.of(1L, writes(50, 1)), after).mounts().get(0).load()).isNull();
  }
}
