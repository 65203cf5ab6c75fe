package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Volumes and sessions of a master on virtual time. */
class MetadataServerTest {

  @Test
  void listingHasNoSizeThatItsHolderHasReplacedMeanwhile() throws Exception {
    VirtualMaster master = new VirtualMaster(1);
    master.createVolume("demo", 1);
    SessionReply reader = master.openSession("demo");
    long writer = master.openSession("demo").getSession();
    Reply made = master.ok(master.create(writer, reader.getRoot(), "written", false));
    master.ok(master.create(writer, reader.getRoot(), "untouched", false));
    RefreshInodes.Builder refresh = RefreshInodes.newBuilder();
    long inode = made.getCreateInode().getAttributes().getInode();
    refresh.addUpdatesBuilder().setInode(inode).setSize(5);
    master.lockd.beforeLooks.add(
        () -> master.ok(master.mutation(writer).setRefreshInodes(refresh).build()));

    Request.Builder list = Request.newBuilder().setSession(reader.getSession());
    list.getReadDirectoryBuilder()
        .setInode(reader.getRoot())
        .setEntriesMax(10)
        .setWithAttributes(true);
    assertThat(master.ok(list.build()).getReadDirectory().getEntriesList())
        .filteredOn(entry -> entry.getType() == FileType.REGULAR && entry.hasAttributes())
        .map(entry -> entry.getName().toStringUtf8() + " " + entry.getAttributes().getSize())
        .containsExactlyInAnyOrder("untouched 0", "written 5");
  }

  @Test
  void concurrentCreatesShareEntriesOfTheLog() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    master.createVolume("demo", 3);
    SessionReply session = master.openSession("demo");
    GroupCommit.Counts before = master.server.commitCounts();
    for (int round = 0; round < 50; round++) {
      List<CompletableFuture<Reply>> answers = new ArrayList<>();
      for (int caller = 0; caller < 8; caller++) {
        answers.add(
            master.send(
                master.create(
                    session.getSession(), session.getRoot(), caller + "-" + round, false)));
      }
      assertThat(answers).map(master::result).allMatch(Replies::isOk);
    }
    GroupCommit.Counts after = master.server.commitCounts();
    // Stamps are logged meanwhile.
    assertThat(after.operations() - before.operations()).isBetween(400L, 430L);
    assertThat(after.entries() - before.entries()).isLessThan(300);
    assertThat(master.entryCount(session.getRoot())).isEqualTo(400);
  }

  @Test
  void volumeNeedsAsManyDaemonsAsReplicas() throws Exception {
    VirtualMaster master = new VirtualMaster(2);
    Reply refused =
        master.call(
            Request.newBuilder()
                .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(3))
                .build());
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.NOT_ENOUGH_REPLICAS);
    assertThat(refused.getMessage())
        .isEqualTo(
            "volume 'demo' with 3 replicas needs 3 storage daemons on different machines, 2 are"
                + " running; start the others, let another machine join (lockstep cluster token),"
                + " or choose fewer --replicas");
  }

  @Test
  void volumeGoesToTheDaemonsWithMostFreeSpace() throws Exception {
    VirtualMaster master = new VirtualMaster(4);
    VolumeRow volume = master.createVolume("demo", 2);
    long set = volume.getSets(0).getSet();
    assertThat(master.daemons.stream().map(daemon -> daemon.hasReplica(set)))
        .containsExactly(false, false, true, true);
    assertThat(volume.getMinReplicas()).isEqualTo(2);
    assertThat(volume.getState()).isEqualTo("LIVE");
  }

  @Test
  void minReplicasChangeAtANewEpoch() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    SetConfigMessage before = master.createVolume("demo", 3).getSets(0);
    VolumeRow changed = master.ok(minReplicas(1)).getVolume().getVolume();
    assertThat(changed.getMinReplicas()).isEqualTo(1);
    assertThat(changed.getSets(0).getMinReplicas()).isEqualTo(1);
    assertThat(changed.getSets(0).getEpoch()).isEqualTo(before.getEpoch() + 1);
    assertThat(master.ok(minReplicas(1)).getVolume().getVolume()).as("repeated").isEqualTo(changed);
    Reply refused = master.call(minReplicas(4));
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.INVALID_ARGUMENT);
    assertThat(refused.getMessage()).isEqualTo("min-replicas must be 1 to 3, not 4");
  }

  private static Request minReplicas(int least) {
    return Request.newBuilder()
        .setChangeVolume(ChangeVolume.newBuilder().setName("demo").setMinReplicas(least))
        .build();
  }

  @Test
  void volumeWhoseReplicaCannotBeMadeIsTakenBack() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    master.daemons.get(0).setAway(true);
    Reply refused =
        master.call(
            Request.newBuilder()
                .setTimeoutMs(1500)
                .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(3))
                .build());
    assertThat(refused.getMessage()).contains("127.0.0.1:9001").contains("cannot make a replica");
    master.daemons.get(0).setAway(false);
    master.until("the volume is gone", () -> code(master, getVolume()) == ErrorCode.NOT_FOUND);
    master.createVolume("demo", 3);
  }

  /** The command's connection broke, it asks again, and the master has made the volume or does. */
  @Test
  void createWhoseAnswerWasLostIsAnsweredWithTheSameVolume() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    master.daemons.get(0).setAway(true);
    CompletableFuture<Reply> lost = master.send(createVolume(7));
    master.until("the volume is logged", () -> code(master, getVolume()) == ErrorCode.OK);
    CompletableFuture<Reply> joined = master.send(createVolume(7));
    assertThat(code(master, createVolume(8))).isEqualTo(ErrorCode.EXISTS);
    assertThat(lost).isNotDone();
    assertThat(joined).isNotDone();
    master.daemons.get(0).setAway(false);
    VolumeRow made = master.result(lost).getVolume().getVolume();
    assertThat(made.getState()).isEqualTo("LIVE");
    assertThat(master.result(joined).getVolume().getVolume()).isEqualTo(made);
    master.daemons.get(0).setAway(true);
    assertThat(master.ok(createVolume(7)).getVolume().getVolume()).isEqualTo(made);
    assertThat(code(master, getVolume())).isEqualTo(ErrorCode.OK);
    assertThat(code(master, createVolume(8))).isEqualTo(ErrorCode.EXISTS);
    assertThat(code(master, createVolume(0))).isEqualTo(ErrorCode.EXISTS);
  }

  private static Request createVolume(long id) {
    return Request.newBuilder()
        .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(3).setRequestId(id))
        .build();
  }

  private static Request getVolume() {
    return Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("demo")).build();
  }

  private static ErrorCode code(VirtualMaster master, Request request) {
    return Replies.code(master.call(request));
  }

  @Test
  void deletedVolumeIsGoneWithItsReplicasAndInodes() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    long set = master.createVolume("demo", 3).getSets(0).getSet();
    SessionReply session = master.openSession("demo");
    master.ok(master.create(session.getSession(), session.getRoot(), "a", false));
    Request delete = deleteVolume(false);
    assertThat(master.call(delete).getMessage()).contains("is mounted on h");
    master.ok(
        Request.newBuilder()
            .setSession(session.getSession())
            .setCloseSession(CloseSession.getDefaultInstance())
            .build());
    assertThat(code(master, delete)).isEqualTo(ErrorCode.NOT_EMPTY);
    assertThat(master.call(delete).getMessage()).contains("--force");
    master.ok(deleteVolume(true));
    master.until("the volume is gone", () -> code(master, getVolume()) == ErrorCode.NOT_FOUND);
    assertThat(master.daemons).noneMatch(daemon -> daemon.hasReplica(set));
    Request root =
        Request.newBuilder()
            .setGetAttributes(GetAttributes.newBuilder().setInode(session.getRoot()))
            .build();
    assertThat(code(master, root)).isNotEqualTo(ErrorCode.OK);
  }

  private static Request deleteVolume(boolean force) {
    return Request.newBuilder()
        .setDeleteVolume(DeleteVolume.newBuilder().setName("demo").setForce(force).setNow(true))
        .build();
  }

  @Test
  void unknownVolumeCannotBeOpened() throws Exception {
    VirtualMaster master = new VirtualMaster(0);
    Reply refused =
        master.call(
            Request.newBuilder()
                .setOpenSession(OpenSession.newBuilder().setVolume("nope"))
                .build());
    assertThat(Replies.code(refused)).isEqualTo(ErrorCode.NOT_FOUND);
    assertThat(refused.getMessage()).isEqualTo("there is no volume named 'nope'");
  }

  @Test
  void sessionThatIsNotRenewedEndsUnclean() throws Exception {
    VirtualMaster master =
        new VirtualMaster(
            3, MasterRig.SHORT_LIVES, MasterRig.CONTROLLER_TIMES, ControllerRules.PRODUCTION);
    master.createVolume("demo", 3);
    SessionReply session = master.openSession("demo");
    SessionReply renewed = master.openSession("demo");
    master.until(
        "a session ends",
        () -> {
          assertThat(Replies.code(master.renew(renewed.getSession()))).isEqualTo(ErrorCode.OK);
          return !master.lockd.ended.isEmpty();
        });
    assertThat(master.lockd.ended.peek())
        .isEqualTo(new FakeLockd.Ended(session.getSession(), false));
    assertThat(Replies.code(master.renew(session.getSession()))).isEqualTo(ErrorCode.SESSION_ENDED);
    assertThat(code(master, master.create(session.getSession(), session.getRoot(), "a", false)))
        .isEqualTo(ErrorCode.SESSION_ENDED);
  }

  @Test
  void closedSessionEndsClean() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    master.createVolume("demo", 3);
    SessionReply session = master.openSession("demo");
    master.ok(
        Request.newBuilder()
            .setSession(session.getSession())
            .setCloseSession(CloseSession.getDefaultInstance())
            .build());
    master.until("the session ends", () -> !master.lockd.ended.isEmpty());
    assertThat(master.lockd.ended.peek().clean()).isTrue();
  }

  /** All of lockd hears it as it hears of every end, also who did not ask. */
  @Test
  void sessionThatLockdWantsToEndIsToldToItUnclean() throws Exception {
    VirtualMaster master =
        new VirtualMaster(
            3, MasterRig.SHORT_LIVES, MasterRig.CONTROLLER_TIMES, ControllerRules.PRODUCTION);
    master.createVolume("demo", 3);
    long session = master.openSession("demo").getSession();
    master.term.master().endSession(session, "in vain", () -> {});
    assertThat(Replies.isOk(master.renew(session))).isFalse();
    master.until("the session ends", () -> !master.lockd.ended.isEmpty());
    assertThat(master.lockd.ended.peek()).isEqualTo(new FakeLockd.Ended(session, false));
  }

  @Test
  void changeWithoutSessionIsRefused() throws Exception {
    VirtualMaster master = new VirtualMaster(0);
    assertThat(code(master, master.create(0, 1, "a", false))).isEqualTo(ErrorCode.BAD_REQUEST);
  }

  @Test
  void filesystemHasTheRoomOfItsFullestMember() throws Exception {
    VirtualMaster master = new VirtualMaster(3);
    VolumeRow volume = master.createVolume("demo", 3);
    StatFilesystemReply room =
        master
            .ok(
                Request.newBuilder()
                    .setStatFilesystem(StatFilesystem.newBuilder().setVolume(volume.getVolume()))
                    .build())
            .getStatFilesystem();
    assertThat(room.getTotalBytes()).isEqualTo(1000);
    assertThat(room.getFreeBytes()).as("with what the disk keeps for root").isEqualTo(250);
    assertThat(room.getAvailableBytes()).isEqualTo(100);
    assertThat(room.getInodes()).as("without the root").isZero();
  }
}
