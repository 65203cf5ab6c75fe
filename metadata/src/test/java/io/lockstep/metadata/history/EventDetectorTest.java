package io.lockstep.metadata.history;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.catalogue.EventOperations;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.namespace.Usage;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.ListEvents;
import io.lockstep.wire.message.ListEventsReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RecordEvents;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.StallRow;
import io.lockstep.wire.message.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the history says about faults, and what it leaves out. */
class EventDetectorTest extends HistoryCase {
  /**
   * @param modes of the member on each disk; - = none
   */
  private static Survey.Volume volume(int id, String modes) {
    List<Member> members = new ArrayList<>();
    List<String> each = List.of(modes.split(" "));
    for (int i = 0; i < each.size(); i++) {
      if (!each.get(i).equals("-")) {
        members.add(new Member(i + 1, new UUID(1, i), MemberMode.valueOf(each.get(i)), 1));
      }
    }
    return new Survey.Volume(
        VolumeRecord.newBuilder().setVolume(id).setName("v" + id).setReplicas(3).build(),
        new Usage(0, 0),
        List.of(new SetConfig(id, 1, 2, true, members)),
        List.of());
  }

  @Test
  void lossAndRepairOfADiskWithManySetsTakeFiveLines() {
    IntStream.range(0, 20).forEach(i -> volumes.add(volume(i, "RW RW RW")));
    pass(1);
    disks.get(0).setAlive(false).getDownBuilder().setText("/d0: Input/output error");
    pass(10);
    for (int i = 0; i < 20; i++) {
      volumes.set(i, volume(i, "ERR RW RW WO"));
      pass(2);
      volumes.set(i, volume(i, "- RW RW RW"));
      pass(4);
    }
    assertThat(texts())
        .containsExactly(
            "disk d0 on h0 is down: /d0: Input/output error",
            "replicas are missing in volumes v0, v1, v2, v3, v4 and 15 more",
            "the repair of the missing replicas has begun",
            "disk d0 on h0 is replaced: all files have all their replicas on other disks",
            "all files have all their replicas again");
  }

  @Test
  void flappingDiskEndsWithAWarningAlsoUnderChangingLeaders() {
    for (int i = 0; i < 20; i++) {
      elect();
      disks.get(0).setAlive(false);
      pass(13);
      disks.get(0).setAlive(true);
      pass(4);
    }
    assertThat(kinds())
        .hasSize(9)
        .filteredOn(kind -> kind.startsWith("disk"))
        .containsExactly("disk-lost", "disk-back", "disk-lost", "disk-back", "disk-lost");
    nowMs += 3_600_000;
    pass(1);
    assertThat(texts())
        .containsExactly(
            "16 more in the past hour, the last: master m1 leads",
            "disk d0 on h0 is back (for 2 min now)");
  }

  @Test
  @Tag("long")
  void plannedRebootsAreNoRelapsesAndCrashesAre() {
    volumes.add(volume(1, "RW RW RW"));
    for (int i = 0; i < 12; i++) {
      disks.get(i % 3).setAlive(false).getDownBuilder().setKind(DownReason.Kind.STOPPED);
      answering = Set.of();
      follower.getHealthBuilder().getDownBuilder().setKind(DownReason.Kind.STOPPED);
      pass(30);
      disks.get(i % 3).setAlive(true).clearDown();
      answering = Set.of("m2");
      follower.clearHealth();
      pass(200);
    }
    assertThat(texts())
        .contains("disk d0 on h0 was stopped", "replicas are missing in volume v1")
        .noneMatch(text -> text.contains("keeps happening"));

    for (int i = 0; i < 3; i++) {
      disks.get(0).setAlive(false);
      pass(30);
      disks.get(0).setAlive(true);
      pass(30);
    }
    assertThat(texts())
        .filteredOn(text -> text.contains("does not answer"))
        .containsExactly(
            "disk d0 on h0 does not answer",
            "disk d0 on h0 does not answer",
            "disk d0 on h0 does not answer (this keeps happening)");
  }

  @Test
  void nextLeaderRecordsWhatWasNotLoggedAndRepeatsNothing() {
    disks.get(0).setAlive(false);
    pass(3);
    logWorks = false;
    answering = Set.of();
    pass(3);
    logWorks = true;
    elect();
    disks.get(1).setAlive(false);
    pass(8);
    disks.get(1).setAlive(true);
    pass(8);
    assertThat(texts())
        .containsExactly(
            "disk d0 on h0 does not answer", "master m1 leads", "master m2 does not answer");
    disks.get(0).getDownBuilder().setText("it hangs");
    answering = Set.of("m2");
    follower.getHealthBuilder().setCapacityBytes(1).setLow(true);
    pass(3);
    disks.remove(0);
    pass(1);
    assertThat(kinds()).containsExactly("master-back", "master-low", "disk-lost", "disk-removed");
  }

  @Test
  void disksThatFailTogetherShareALine() {
    volumes.add(volume(1, "RW RW RW"));
    disks.forEach(disk -> disk.setAlive(false));
    pass(6);
    assertThat(texts())
        .containsExactly(
            "disk d0 on h0 does not answer (likewise d1, d2, d3)",
            "replicas are missing in volume v1",
            "files of volume v1 cannot be written: too few replicas are left");
  }

  @Test
  void moreReplicasAreNoFault() {
    Survey.Volume raised = volume(1, "RW RW WO");
    volumes.add(
        new Survey.Volume(
            raised.record().toBuilder().setReplicas(2).build(),
            raised.charged(),
            raised.sets(),
            List.of()));
    pass(1);
    volumes.set(0, raised);
    pass(9);
    volumes.set(0, volume(1, "RW RW RW"));
    pass(1);
    assertThat(texts()).containsExactly("all files of volume v1 now have 3 replicas");
  }

  @Test
  void stoppedDiskThatCannotStartAgainSaysWhy() {
    disks.get(0).setAlive(false).getDownBuilder().setKind(DownReason.Kind.STOPPED);
    pass(3);
    disks.get(0).getDownBuilder().setKind(DownReason.Kind.DAMAGED).setText("bad MANIFEST");
    pass(3);
    assertThat(texts())
        .containsExactly("disk d0 on h0 was stopped", "disk d0 on h0 is down: bad MANIFEST");
  }

  @Test
  void diskFillsAndHasErrors() {
    for (long free : new long[] {2 << 20, 0, 2 << 20, 1 << 29}) {
      disks.get(0).setFreeBytes(free);
      pass(3);
    }
    volumes.add(volume(1, "RW RW RW"));
    disks
        .get(0)
        .setDiskError("EIO")
        .addReplicasBuilder()
        .setSet(1)
        .setHealStall(StallRow.getDefaultInstance())
        .getScrubBuilder()
        .setLostBlocks(1);
    pass(6);
    assertThat(kinds())
        .containsExactly(
            "disk-low", "disk-full", "disk-room", "disk-errors", "repair-stalled", "blocks-lost");
  }

  @Test
  void repairedBlocksAreCountedOnce() {
    ScrubRow.Builder scrub =
        disks.get(0).addReplicasBuilder().getScrubBuilder().setRepairedBlocks(7);
    pass(2);
    scrub.setRepairedBlocks(9);
    pass(2);
    disks.get(0).setIncarnation(2);
    scrub.setRepairedBlocks(1);
    pass(2);
    assertThat(texts())
        .map(text -> text.replaceAll(".*: | repaired.*", ""))
        .containsExactly("7", "2", "1");
  }

  private void show(VolumeRecord.Builder volume, long files) {
    volumes.clear();
    volumes.add(new Survey.Volume(volume.build(), new Usage(files + 1, 0), List.of(), List.of()));
    pass(3);
  }

  @Test
  void quotaFillsAndBackupFails() {
    VolumeRecord.Builder volume = VolumeRecord.newBuilder();
    volume.getOptionsBuilder().setFilesMax(100);
    IntStream.of(89, 90, 100, 0).forEach(files -> show(volume, files));
    BackupRow.Builder backup = volume.addBackupsBuilder().setFailure("no route");
    show(volume, 0);
    backup.setFailure("no route, again");
    show(volume, 0);
    backup.clearFailure().setSucceededMs(nowMs).setDamaged(true).setEverySeconds(1);
    show(volume, 0);
    assertThat(kinds())
        .containsExactly(
            "quota-low",
            "quota-full",
            "quota-room",
            "backup-failed",
            "backup-done",
            "backup-damaged",
            "backup-overdue");
  }

  private void add(int count, EventRow event) {
    RecordEvents.Builder events = RecordEvents.newBuilder();
    for (int i = 0; i < count; i++) {
      events
          .addNotesBuilder()
          .setEvent(event)
          .getTopicBuilder()
          .setKey("test")
          .setState(event.getKind() + i);
    }
    log(LogOperation.newBuilder().setRecordEvents(events));
  }

  @Test
  void historyIsBoundedAndOneClassDoesNotPushOutAnother() {
    add(1, EventTable.notice("calm", "", ""));
    add(5003, EventTable.warning("loud", "", ""));
    List<EventRow> kept = news();
    assertThat(kept).hasSize(5001);
    assertThat(kept.get(0).getKind()).isEqualTo("calm");
    ListEventsReply recent =
        EventTable.list(state, ListEvents.newBuilder().setAgeMsMax(999).build(), nowMs + 1000);
    assertThat(recent.getEventsList()).isEmpty();
    assertThat(recent.getDroppedWarning()).isEqualTo(kept.get(1).getId() - 1);
  }

  @Test
  void singleEventsAreRecordedOnceAndShareABudget() {
    for (int id : new int[] {1, 1, 2, 3, 4, 5, 6, 7}) {
      log(EventOperations.once(EventTable.warning("k", "", "n" + id), id, nowMs * 1_000_000));
    }
    nowMs += 3_600_000;
    pass(1);
    assertThat(texts())
        .hasSize(6)
        .startsWith("n1", "n2")
        .endsWith("2 more in the past hour, the last: n7");
    assertThat(EventTable.topics(state)).doesNotContainKeys("k/1", "budget/k");
  }

  @Test
  void textIsStoredAsOneShortLine() {
    add(1, EventRow.newBuilder().setText("a\n\033[2J" + "x".repeat(10_000)).build());
    assertThat(texts().get(0)).startsWith("a\\x0a\\x1b[2J").hasSize(600);
  }

  @Test
  void restoreIsAnEventAfterAllThatFollowersHaveSeen() {
    long laterMs = nowMs + 7_200_000;
    Restoring restoring = new Restoring(nowMs * 1_000_000, laterMs * 1_000_000);
    restoring.apply(state, new Namespace());
    EventRow event = news().get(0);
    assertThat(event.getText()).contains("restored", "2 h");
    assertThat(event.getId()).isGreaterThan(laterMs + 60_000);
  }
}
