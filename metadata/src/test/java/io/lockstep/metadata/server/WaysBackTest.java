package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Room;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMoves;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireDaemon;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.UndeleteVolume;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Deleted volumes, and the snapshots before a revert, on virtual time (P48). */
class WaysBackTest {
  private static final String CATALOGUE = "io.lockstep.metadata.catalogue.";
  private static final String SETS = "io.lockstep.metadata.server.sets.";

  private VirtualMaster master;

  WaysBackTest() throws IOException {
    master = new VirtualMaster(3);
    master.daemons.forEach(daemon -> daemon.freeBytes = 500);
    pass(1);
  }

  @Test
  void deletedVolumeFreesItsNameAndComesBackUnderAnother() {
    VolumeRow first = deleted("demo", 3);
    assertThat(first.getState()).isEqualTo("DELETED");
    assertThat(
            code(Request.newBuilder().setOpenSession(OpenSession.newBuilder().setVolume("demo"))))
        .isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(status().getVolumesList()).isEmpty();
    VolumeRow second = deleted("demo", 3);
    assertThat(waiting()).containsExactly(first.getVolume(), second.getVolume());

    assertThat(undelete(second, "demo")).isEqualTo(ErrorCode.OK);
    assertThat(undelete(second, "demo")).as("a repeat").isEqualTo(ErrorCode.OK);
    assertThat(undelete(first, "demo")).isEqualTo(ErrorCode.EXISTS);
    assertThat(undelete(first, "a/b")).isEqualTo(ErrorCode.INVALID_ARGUMENT);
    assertThat(undelete(first, "old")).isEqualTo(ErrorCode.OK);
    SessionReply session = master.openSession("old");
    assertThat(session.getVolume()).as("what certificates name").isEqualTo(first.getVolume());
    assertThat(master.entryCount(session.getRoot())).isPositive();
  }

  @Test
  void volumeEndsAfterADayAndNotBefore() {
    VolumeRow volume = deleted("demo", 3);
    master.jumpNs = TimeUnit.HOURS.toNanos(23);
    pass(15);
    assertThat(waiting()).hasSize(1);
    master.jumpNs = TimeUnit.HOURS.toNanos(24);
    awaitGone(volume);
    assertThat(undelete(volume, "demo")).isEqualTo(ErrorCode.NOT_FOUND);
  }

  @Test
  void onlyAnEmptyVolumeEndsAtOnce() {
    master.createVolume("empty", 3);
    assertThat(delete("empty").getVolume().getVolume().getState()).isEqualTo("DELETING");
    filled("full", 3);
    master.daemons.forEach(daemon -> daemon.freeBytes = 0);
    pass(1);
    VolumeRow full = delete("full").getVolume().getVolume();
    master.daemons.forEach(daemon -> daemon.rows = List.of(replica(full)));
    pass(30);
    assertThat(waiting()).containsExactly(full.getVolume());
  }

  @Test
  void onlyTheVolumesThatAreNeededEnd() {
    List<VolumeRow> all = Stream.of("a", "b", "c", "d").map(name -> deleted(name, 3)).toList();
    FakeDaemon daemon = master.daemons.get(0);
    daemon.rows =
        List.of(
            replica(all.get(0), 5),
            replica(all.get(1), 60),
            replica(all.get(2), 60),
            replica(all.get(3), 200));
    lacks(daemon, 326);
    assertThat(waiting()).as("all together are too small").hasSize(4);
    lacks(daemon, 100);
    assertThat(waiting()).containsExactly(all.get(0).getVolume(), all.get(3).getVolume());
  }

  @Test
  void sharedBlocksCountOnlyIfAllTheirVolumesAreDeleted() {
    VolumeRow origin = deleted("origin", 3);
    VolumeRow clone = deleted("clone", 3);
    undelete(clone, "clone");
    FakeDaemon daemon = master.daemons.get(0);
    daemon.rows =
        Stream.of(origin, clone)
            .map(each ->
                replica(each).toBuilder()
                    .setKinSet(origin.getSets(0).getSet())
                    .setCommonBytes(90)
                    .build())
            .toList();
    lacks(daemon, 50);
    assertThat(waiting()).containsExactly(origin.getVolume());
    delete("clone");
    lacks(daemon, 50);
    assertThat(waiting()).isEmpty();
  }

  @Test
  void largeChangeAtAnOlderDaemonEndsNoSmallVolume() {
    VolumeRow volume = deleted("demo", 3);
    FakeDaemon daemon = master.daemons.get(0);
    daemon.rows = List.of(replica(volume));
    pass(2);
    assertThat(roomCanCome(daemon)).isTrue();
    daemon.awaitsRoom = true;
    assertThat(roomCanCome(daemon)).isFalse();
    pass(5);
    assertThat(waiting()).hasSize(1);
    daemon.freeBytes = 0;
    awaitGone(volume);
  }

  @Test
  void roomThatADiskHasYetToReportCostsNoFurtherVolume() {
    VolumeRow older = deleted("older", 3);
    VolumeRow newer = deleted("newer", 3);
    FakeDaemon daemon = master.daemons.get(0);
    daemon.rows = List.of(replica(older));
    daemon.freeBytes = 10;
    master.ok(daemon.heartbeat());

    assertThat(end(older)).isEqualTo(ErrorCode.OK);
    awaitGone(older);
    daemon.rows = List.of();
    master.ok(daemon.heartbeat());
    daemon.rows = List.of(replica(newer));
    lacks(daemon, 50);
    daemon.freeBytes = 500;
    pass(15);

    assertThat(waiting()).containsExactly(newer.getVolume());
  }

  @Test
  void endThatAnUndeleteHasOvertakenChangesNothing() {
    VolumeRow volume = deleted("demo", 3);
    undelete(volume, "demo");
    assertThat(end(volume)).isEqualTo(ErrorCode.CONFLICT);
    VolumeRow again = delete("demo").getVolume().getVolume();
    assertThat(end(volume)).isEqualTo(ErrorCode.CONFLICT);
    assertThat(end(again)).isEqualTo(ErrorCode.OK);
    awaitGone(volume);
  }

  @Test
  void oldestVolumeYieldsToAWriteThatWaits() {
    FakeDaemon daemon = master.daemons.get(0);
    assertThat(roomCanCome(daemon)).isFalse();
    VolumeRow older = deleted("older", 3);
    VolumeRow newer = deleted("newer", 3);
    daemon.rows = List.of(replica(older), replica(newer));
    pass(2);
    assertThat(roomCanCome(daemon)).isTrue();
    assertThat(
            master
                .ok(
                    Request.newBuilder()
                        .setStatFilesystem(StatFilesystem.newBuilder().setReplicas(1))
                        .build())
                .getStatFilesystem()
                .getAvailableBytes())
        .isGreaterThan(1500);
    assertThat(status().getDaemonsList()).allMatch(row -> row.getReplicasCount() == 0);

    lacks(daemon, 50);
    awaitGone(older);
    daemon.rows = List.of(replica(newer));
    pass(15);
    assertThat(waiting()).containsExactly(newer.getVolume());

    lacks(daemon, 50);
    awaitGone(newer);
    daemon.rows = List.of();
    master.until("writes fail again", () -> !roomCanCome(daemon));
  }

  @Test
  void restoredMasterEndsNoVolumeByItself() throws IOException {
    VolumeRow volume = deleted("demo", 3);
    master = master.restored();
    master.jumpNs = TimeUnit.DAYS.toNanos(2);
    master.daemons.get(0).rows = List.of(replica(volume));
    pass(20);
    lacks(master.daemons.get(0), 50);
    assertThat(waiting()).containsExactly(volume.getVolume());
    assertThat(status().getHeldVolumesList()).hasSize(1);
    assertThat(end(volume)).isEqualTo(ErrorCode.OK);
    assertThat(waiting()).isEmpty();
  }

  @Test
  void replicaThatCannotMoveHoldsUpNoDrainOrRemoval() {
    deleted("demo", 3);
    FakeDaemon daemon = master.daemons.get(0);
    master.ok(
        Request.newBuilder()
            .setRetireDaemon(
                RetireDaemon.newBuilder()
                    .setDaemon(Convert.message(daemon.id))
                    .setRetirement(Retirement.getDefaultInstance()))
            .build());
    master.until(
        "the drain is over",
        () -> {
          List<MoveRow> moves =
              master
                  .ok(Request.newBuilder().setListMoves(ListMoves.getDefaultInstance()).build())
                  .getListMoves()
                  .getMovesList();
          assertThat(moves).allMatch(move -> move.getWaitsFor().isEmpty());
          return moves.isEmpty();
        });
    assertThat(waiting()).as("a drain can be cancelled").hasSize(1);
    daemon.setAway(true);
    pass(3);
    master.ok(
        Request.newBuilder()
            .setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(Convert.message(daemon.id)))
            .build());
    assertThat(waiting()).isEmpty();
    master.until(
        "the others free their room",
        () -> master.daemons.get(1).requests(Request.BodyCase.DELETE_REPLICA).size() == 1);
  }

  @Test
  void lostOnlyReplicaHoldsUpNoRemoval() {
    VolumeRow volume = deleted("demo", 1);
    FakeDaemon daemon =
        master.daemons.stream()
            .filter(each -> each.hasReplica(volume.getSets(0).getSet()))
            .findFirst()
            .orElseThrow();
    daemon.setAway(true);
    pass(3);
    master.ok(
        Request.newBuilder()
            .setRetireDaemon(
                RetireDaemon.newBuilder()
                    .setDaemon(Convert.message(daemon.id))
                    .setRetirement(Retirement.newBuilder().setGone(true)))
            .build());
    master.until("the daemon is forgotten", () -> status().getDaemonsCount() == 2);
    assertThat(waiting()).isEmpty();
  }

  @Test
  void snapshotsBeforeRevertsAreFewAndExpire() {
    master.createVolume("demo", 3);
    snapshot("own", "");
    for (String name : List.of("a", "b", "c", "d")) {
      snapshot(name, "own");
    }
    snapshot("e", "b");
    pass(3);
    assertThat(snapshots()).containsExactly("own", "a", "b", "d", "e");
    master.jumpNs = TimeUnit.DAYS.toNanos(1);
    master.until("they have expired", () -> snapshots().equals(List.of("own")));
  }

  @Test
  void snapshotBeforeARevertBlocksNeitherSnapshotsNorADeletion() {
    master.createVolume("demo", 3);
    snapshot("undo", "any");
    Reply reply =
        master.ok(
            Request.newBuilder()
                .setDeleteVolume(DeleteVolume.newBuilder().setName("demo"))
                .build());
    assertThat(undelete(reply.getVolume().getVolume(), "demo")).isEqualTo(ErrorCode.OK);
    for (int i = 0; i < SnapshotOperations.SNAPSHOTS_MAX; i++) {
      snapshot("s" + i, "");
    }
    snapshot("undo-2", "any");
    assertThat(snapshots()).hasSize(SnapshotOperations.SNAPSHOTS_MAX + 2);
  }

  @Test
  @Tag("long")
  void clockThatRunsOnAfterARestoreIsCaught() {
    Patch.of(CATALOGUE + "Deletions", "setHeld(true)", "setHeld(false)")
        .assertCaughtBy(() -> new WaysBackTest().restoredMasterEndsNoVolumeByItself());
  }

  @Test
  @Tag("long")
  void endThatIgnoresAnUndeleteIsCaught() {
    Patch.of(
            CATALOGUE + "VolumeOperations",
            "order.getDeletion() != volume.getDeletion().getId()",
            "false")
        .assertCaughtBy(() -> new WaysBackTest().endThatAnUndeleteHasOvertakenChangesNothing());
  }

  @Test
  @Tag("long")
  void volumeThatKeepsItsRoomIsCaught() {
    Patch.of(SETS + "DeletedVolumeEviction", "awaited.put(daemon, lacking);", "")
        .assertCaughtBy(() -> new WaysBackTest().oldestVolumeYieldsToAWriteThatWaits());
  }

  @Test
  @Tag("long")
  void deletionThatNoDiskExpectsIsCaught() {
    Patch.of(SETS + "Volumes", "onRemoving.accept(volume);", "")
        .assertCaughtBy(() -> new WaysBackTest().roomThatADiskHasYetToReportCostsNoFurtherVolume());
  }

  @Test
  @Tag("long")
  void endsThatCannotHelpAreCaught() {
    Patch.of(
            SETS + "DeletedVolumeEviction",
            "chosen.addFirst(older.get(index));",
            "chosen.addAll(older.subList(0, index + 1));")
        .assertCaughtBy(() -> new WaysBackTest().onlyTheVolumesThatAreNeededEnd());
    Patch.of(SETS + "Daemon", "commonBytes.keySet().removeAll(staying);", "")
        .assertCaughtBy(
            () -> new WaysBackTest().sharedBlocksCountOnlyIfAllTheirVolumesAreDeleted());
  }

  /** A change waits for so many bytes, for less time than a deletion takes to settle. */
  private void lacks(FakeDaemon daemon, long bytes) {
    daemon.awaitsRoom = true;
    daemon.lacking = Room.ofBytes(bytes);
    pass(2);
    daemon.awaitsRoom = false;
    daemon.lacking = Room.NONE;
    master.ok(daemon.heartbeat());
  }

  private void pass(int seconds) {
    master.agent.pass(TimeUnit.SECONDS.toNanos(seconds));
  }

  private ErrorCode code(Request.Builder request) {
    return Replies.code(master.call(request.build()));
  }

  private void filled(String name, int replicas) {
    master.createVolume(name, replicas);
    SessionReply session = master.openSession(name);
    master.ok(master.create(session.getSession(), session.getRoot(), "file", false));
    master.ok(
        Request.newBuilder()
            .setSession(session.getSession())
            .setCloseSession(CloseSession.getDefaultInstance())
            .build());
  }

  private VolumeRow deleted(String name, int replicas) {
    filled(name, replicas);
    return delete(name).getVolume().getVolume();
  }

  private Reply delete(String name) {
    return master.ok(
        Request.newBuilder()
            .setDeleteVolume(DeleteVolume.newBuilder().setName(name).setForce(true))
            .build());
  }

  private ErrorCode undelete(VolumeRow volume, String name) {
    return code(
        Request.newBuilder()
            .setUndeleteVolume(
                UndeleteVolume.newBuilder().setVolume(volume.getVolume()).setName(name)));
  }

  private ErrorCode end(VolumeRow volume) {
    return code(
        Request.newBuilder()
            .setDeleteVolume(
                DeleteVolume.newBuilder()
                    .setVolume(volume.getVolume())
                    .setDeletion(volume.getDeletion().getId())));
  }

  private void awaitGone(VolumeRow volume) {
    master.until(
        "its replicas are gone",
        () ->
            master.daemons.stream().noneMatch(each -> each.hasReplica(volume.getSets(0).getSet())));
  }

  private List<Long> waiting() {
    return master
        .ok(Request.newBuilder().setListVolumes(ListVolumes.newBuilder().setDeleted(true)).build())
        .getListVolumes()
        .getVolumesList()
        .stream()
        .map(VolumeRow::getVolume)
        .toList();
  }

  private ClusterStatusReply status() {
    return master
        .ok(Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build())
        .getClusterStatus();
  }

  private boolean roomCanCome(FakeDaemon daemon) {
    return master.ok(daemon.heartbeat()).getDaemonHeartbeat().getRoomCanCome();
  }

  private static ReplicaRow replica(VolumeRow volume) {
    return replica(volume, 100);
  }

  private static ReplicaRow replica(VolumeRow volume, long bytes) {
    return ReplicaRow.newBuilder()
        .setSet(volume.getSets(0).getSet())
        .setEpoch(volume.getSets(0).getEpoch())
        .setAllocatedBytes(bytes)
        .build();
  }

  private void snapshot(String name, String beforeRevertTo) {
    master.ok(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume("demo")
                    .setName(name)
                    .setBeforeRevertTo(beforeRevertTo))
            .build());
  }

  private List<String> snapshots() {
    return master
        .ok(
            Request.newBuilder()
                .setListSnapshots(ListSnapshots.newBuilder().setVolume("demo"))
                .build())
        .getListSnapshots()
        .getSnapshotsList()
        .stream()
        .map(SnapshotRow::getName)
        .toList();
  }
}
