package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.SnapshotRecord.State;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class SchedulesTest {
  private static final long HOUR = 3600;

  private final VolumeSnapshotsRecord.Builder all = VolumeSnapshotsRecord.newBuilder();

  private SnapshotRecord add(long everySeconds, long minute, State state) {
    return all.addSnapshotsBuilder()
        .setSnapshot(minute)
        .setEverySeconds(everySeconds)
        .setCreatedNs(TimeUnit.MINUTES.toNanos(minute))
        .setState(state)
        .build();
  }

  private boolean isDueAt(long minute) {
    return Schedules.isDue(all.build(), HOUR, TimeUnit.MINUTES.toNanos(minute));
  }

  @Test
  void eachIntervalGetsOneSnapshot() {
    add(0, 70, State.READY);
    add(HOUR, 71, State.DELETING);
    assertThat(isDueAt(72)).isTrue();
    add(HOUR, 72, State.READY);
    assertThat(isDueAt(119)).isFalse();
    assertThat(isDueAt(120)).isTrue();
  }

  @Test
  void clockThatWasAheadStopsNeitherMakingNorDeleting() {
    all.addSchedulesBuilder().setEverySeconds(HOUR).setKeep(1);
    SnapshotRecord ahead = add(HOUR, 1_000_000, State.READY);
    assertThat(isDueAt(60)).isTrue();
    add(HOUR, 60, State.READY);
    assertThat(Schedules.surplus(all.build(), HOUR)).containsExactly(ahead);
  }

  @Test
  void scheduleCountsAndDeletesOnlyItsOwnReadySnapshots() {
    all.addSchedulesBuilder().setEverySeconds(HOUR).setKeep(2);
    add(0, 1, State.READY);
    add(24 * HOUR, 2, State.READY);
    SnapshotRecord oldest = add(HOUR, 60, State.READY);
    add(HOUR, 120, State.READY);
    add(HOUR, 180, State.DELETING);
    add(HOUR, 240, State.READY);
    add(HOUR, 300, State.CUT);
    assertThat(Schedules.surplus(all.build(), HOUR)).containsExactly(oldest);
    assertThat(Schedules.surplus(all.clearSchedules().build(), HOUR)).isEmpty();
  }

  @Test
  void snapshotOfAFailedRevertStaysBesideThoseThatAreKept() {
    all.addSchedulesBuilder().setEverySeconds(HOUR).setKeep(1);
    SnapshotRecord wanted = add(HOUR, 60, State.READY);
    SnapshotRecord other = add(HOUR, 120, State.READY);
    add(HOUR, 180, State.READY);
    all.getRevertBuilder().setSnapshot(wanted.getSnapshot()).setPhase(RevertRecord.Phase.FAILED);
    assertThat(Schedules.surplus(all.build(), HOUR)).containsExactly(other);
    all.getRevertBuilder().setPhase(RevertRecord.Phase.DONE);
    assertThat(Schedules.surplus(all.build(), HOUR)).containsExactly(wanted, other);
  }

  @Test
  void snapshotFromABackupIsReplacedAtOnce() {
    all.addSchedulesBuilder().setEverySeconds(HOUR).setKeep(1);
    add(HOUR, 60, State.READY);
    SnapshotRecord restored = all.getSnapshotsBuilder(0).setRestored(true).build();
    assertThat(isDueAt(61)).isTrue();
    add(HOUR, 61, State.READY);
    assertThat(Schedules.surplus(all.build(), HOUR)).containsExactly(restored);
  }

  @Test
  void onlySchedulesThatAllowItGiveUpSnapshotsAndNeverTheirNewest() {
    all.addSchedulesBuilder().setEverySeconds(HOUR).setKeep(9).setMakeRoom(true);
    all.addSchedulesBuilder().setEverySeconds(24 * HOUR).setKeep(9);
    add(0, 1, State.READY);
    SnapshotRecord daily = add(24 * HOUR, 2, State.READY);
    add(24 * HOUR, 3, State.READY);
    SnapshotRecord hourly = add(HOUR, 60, State.READY);
    add(HOUR, 120, State.CUT);
    assertThat(Schedules.expendable(all.build())).isEmpty();
    add(HOUR, 180, State.READY);
    assertThat(Schedules.expendable(all.build())).contains(hourly);
    all.getSchedulesBuilder(1).setMakeRoom(true);
    assertThat(Schedules.expendable(all.build())).contains(daily);
    all.getRevertBuilder().setSnapshot(daily.getSnapshot()).setPhase(RevertRecord.Phase.FAILED);
    assertThat(Schedules.expendable(all.build())).contains(hourly);
    add(0, 181, State.DELETING);
    assertThat(Schedules.expendable(all.build())).isEmpty();
  }
}
