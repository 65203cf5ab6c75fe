package io.lockstep.metadata.server.backups;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.LastChanges;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AutomaticBackup;
import io.lockstep.wire.message.AutomaticBackupsRow;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When the leader takes an automatic backup, and for which daemons (P53). */
class BackupScheduleTest {
  private static final int HOUR = 3600;
  private static final UUID A = new UUID(0, 1);
  private static final UUID B = new UUID(0, 2);
  private static final Reply FULL = Replies.failure(ErrorCode.NO_SPACE, "the disk is full");

  private final Map<UUID, AutomaticBackup> stored = new HashMap<>();
  private final Map<UUID, Reply> refusals = new HashMap<>();
  private final Set<UUID> running = new HashSet<>(Set.of(A, B));
  private final List<List<UUID>> backups = new ArrayList<>();
  private BackupSchedule schedule = new BackupSchedule(0);
  private LastChanges changes = new LastChanges(0, 0);
  private long seconds;
  private long wallSeconds = 1_800_000_000;
  private int backupSeconds;

  BackupScheduleTest() {
    pass(60);
    assertThat(backups).as("the first backup").containsExactly(List.of(A, B));
    backups.clear();
  }

  @Test
  void idleClusterGetsNone() {
    pass(5 * HOUR);
    assertThat(backups).isEmpty();
    assertThat(row().getCurrentCopies()).isEqualTo(2);
  }

  @Test
  void busyClusterGetsOneEachHourWhoeverLeads() {
    for (int minute = 0; minute < 3 * 60; minute++) {
      change();
      schedule = new BackupSchedule(view().nowNs());
      pass(60);
    }
    assertThat(backups).hasSize(3).containsOnly(List.of(A, B));
  }

  @Test
  void burstOfVolumesSharesBackups() {
    for (int volume = 0; volume < 30; volume++) {
      addVolume();
      pass(1);
    }
    pass(12);
    assertThat(backups).hasSizeBetween(2, 4);
    assertThat(stored.values()).allMatch(each -> each.getIndex() >= changes.index());
  }

  @Test
  void slowBackupsTakeAFifthOfTheTime() {
    backupSeconds = 100;
    long endSeconds = seconds + 2000;
    while (seconds < endSeconds) {
      addVolume();
      pass(1);
    }
    assertThat(backups).hasSize(4);
  }

  @Test
  void daemonThatWasAwayCatchesUpAlone() {
    running.remove(B);
    addVolume();
    pass(60);
    running.add(B);
    pass(5);
    assertThat(backups).containsExactly(List.of(A), List.of(B));
  }

  @Test
  void clockThatIsSetBackPutsNothingOff() {
    wallSeconds -= 24 * HOUR;
    change();
    pass(5);
    assertThat(backups).hasSize(1);
  }

  @Test
  void failingDiskIsTriedLessOftenAndAlone() {
    refusals.put(B, FULL);
    addVolume();
    for (int minute = 0; minute < 50; minute++) {
      pass(60);
      change();
    }
    assertThat(backups).hasSizeBetween(5, 12).filteredOn(each -> each.contains(A)).hasSize(1);
    assertThat(row().getFailure()).isEmpty();
    assertThat(row().getOverdue()).isFalse();
  }

  @Test
  void backupThatFitsOnNoDiskIsReportedUntilItFits() {
    refusals.putAll(Map.of(A, FULL, B, FULL));
    addVolume();
    pass(5);
    assertThat(row().getLacksRoom()).isTrue();
    assertThat(row().getOverdue()).isFalse();
    pass(HOUR / 2);
    assertThat(row().getOverdue()).isTrue();

    refusals.remove(A);
    pass(610);
    assertThat(row().toBuilder().clearNewest().build())
        .isEqualTo(AutomaticBackupsRow.newBuilder().setCurrentCopies(1).build());
  }

  @Test
  @Tag("long")
  void waitingForTheHourAfterANewVolumeIsCaught() {
    Patch.of(BackupSchedule.class, "lacks(view.changes.urgentIndex())", "lacks(0)")
        .assertCaughtBy(() -> new BackupScheduleTest().burstOfVolumesSharesBackups());
  }

  private void change() {
    changes = new LastChanges(changes.index() + 2, changes.urgentIndex());
  }

  private void addVolume() {
    changes = new LastChanges(changes.index() + 2, changes.index() + 2);
  }

  private AutomaticBackupsRow row() {
    return schedule.row(view());
  }

  private BackupSchedule.View view() {
    return new BackupSchedule.View(
        changes,
        running::contains,
        TimeUnit.SECONDS.toNanos(seconds),
        TimeUnit.SECONDS.toNanos(wallSeconds + seconds));
  }

  private void pass(int count) {
    for (int i = 0; i < count; i++) {
      seconds++;
      running.forEach(daemon ->
          schedule.onReport(
              daemon, stored.getOrDefault(daemon, AutomaticBackup.getDefaultInstance())));
      List<UUID> receivers = schedule.onTick(view());
      if (!receivers.isEmpty()) {
        backUp(receivers);
      }
    }
  }

  private void backUp(List<UUID> receivers) {
    backups.add(receivers);
    schedule.onBegun(view().nowNs());
    AutomaticBackup.Builder backup = AutomaticBackup.newBuilder().setIndex(changes.index() + 1);
    backup.setTakenSeconds(wallSeconds + seconds);
    Map<UUID, Reply> results = new HashMap<>();
    for (UUID daemon : receivers) {
      results.put(daemon, refusals.getOrDefault(daemon, Replies.OK));
      if (!refusals.containsKey(daemon)) {
        stored.put(daemon, backup.build());
      }
    }
    seconds += backupSeconds;
    schedule.onEnded(results, view().nowNs());
  }
}
