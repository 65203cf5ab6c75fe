package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SetHealRate;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.Walk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A real master on a real directory, with daemons and a lockd that exist in memory only. */
@Execution(ExecutionMode.CONCURRENT)
class MetadataServerTest {
  private static final Duration SOON = Duration.ofSeconds(20);

  @TempDir Path directory;

  private static Request walk(SessionReply session, String name) {
    return Request.newBuilder()
        .setSession(session.getSession())
        .setWalk(
            Walk.newBuilder().setInode(session.getRoot()).addNames(ByteString.copyFromUtf8(name)))
        .build();
  }

  private static int entryCount(MasterFixture master, long directory) {
    ReadDirectoryReply page;
    int count = 0;
    long cursor = 0;
    do {
      page =
          master
              .ok(
                  Request.newBuilder()
                      .setReadDirectory(
                          ReadDirectory.newBuilder()
                              .setInode(directory)
                              .setCursor(cursor)
                              .setEntriesMax(500))
                      .build())
              .getReadDirectory();
      count += page.getEntriesCount();
      cursor = count == 0 ? 0 : page.getEntries(page.getEntriesCount() - 1).getCursor();
    } while (!page.getEnd());
    return count;
  }

  @Test
  void restartKeepsVolumesSessionsFilesAndAnswers() throws Exception {
    Request create;
    Reply first;
    SessionReply session;
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      master.createVolume("demo", 3);
      session = master.openSession("demo");
      create = master.create(session.getSession(), session.getRoot(), "a", false);
      first = master.ok(create);
    }
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      assertThat(master.call(create)).isEqualTo(first);
      assertThat(master.ok(walk(session, "a")).getWalk().getFound(0))
          .isEqualTo(first.getCreateInode().getAttributes());
      assertThat(master.set("demo").getOpen()).isTrue();
    }
  }

  @Test
  void listingHasNoSizeThatItsHolderHasReplacedMeanwhile() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 1)) {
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
  }

  @Test
  void healRateOutlivesARestartAndReachesTheDaemons() throws Exception {
    SetHealRate rate = SetHealRate.newBuilder().setBytesPerSecond(5).build();
    try (MasterFixture master = new MasterFixture(directory, 1)) {
      Request beat = master.daemons.get(0).heartbeat();
      assertThat(master.call(beat).getDaemonHeartbeat().getHealBytesPerSecond()).isZero();
      master.ok(Request.newBuilder().setSetHealRate(rate).build());
      await()
          .atMost(SOON)
          .until(() -> master.call(beat).getDaemonHeartbeat().getHealBytesPerSecond() == 5);
    }
    try (MasterFixture master = new MasterFixture(directory, 1)) {
      Reply registered = master.ok(master.daemons.get(0).registration());
      assertThat(registered.getRegisterDaemon().getHealBytesPerSecond()).isEqualTo(5);
    }
  }

  @Test
  void masterStopsWhenItsDirectoryIsGone() throws Exception {
    Path data = directory.resolve("data");
    try (MasterFixture master = new MasterFixture(data, 0)) {
      Files.move(data, directory.resolve("aside"));
      Throwable reason =
          await().atMost(SOON).until(() -> master.failure.getAndSet(null), Objects::nonNull);
      assertThat(reason).hasMessageContaining(data + " was removed or replaced");
      assertThat(master.server.isLeading()).isFalse();
    }
  }

  @Test
  void concurrentCreatesShareEntriesOfTheLog() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      master.createVolume("demo", 3);
      SessionReply session = master.openSession("demo");
      GroupCommit.Counts before = master.server.commitCounts();
      List<CompletableFuture<Void>> threads = new ArrayList<>();
      for (int t = 0; t < 8; t++) {
        int me = t;
        threads.add(
            CompletableFuture.runAsync(
                () -> {
                  for (int i = 0; i < 50; i++) {
                    master.ok(
                        master.create(
                            session.getSession(), session.getRoot(), me + "-" + i, false));
                  }
                },
                task -> new Thread(task).start()));
      }
      CompletableFuture.allOf(threads.toArray(CompletableFuture[]::new)).join();
      GroupCommit.Counts after = master.server.commitCounts();
      // Stamps are logged meanwhile.
      assertThat(after.operations() - before.operations()).isBetween(400L, 430L);
      assertThat(after.entries() - before.entries()).isLessThan(300);
      assertThat(entryCount(master, session.getRoot())).isEqualTo(400);
    }
  }

  @Test
  void directoryCopiedFromUnderARunningMasterOpens() throws Exception {
    Path original = directory.resolve("original");
    Path copy = directory.resolve("copy");
    SessionReply session;
    Request last = null;
    try (MasterFixture master = new MasterFixture(original, 3)) {
      master.createVolume("demo", 3);
      session = master.openSession("demo");
      for (int i = 0; i < 100; i++) {
        last = master.create(session.getSession(), session.getRoot(), "f" + i, false);
        master.ok(last);
      }
      copyTree(original, copy);
    }
    try (MasterFixture master = new MasterFixture(copy, 3)) {
      assertThat(entryCount(master, session.getRoot())).isEqualTo(100);
      assertThat(master.call(last).getCreateInode().getCreated()).isTrue();
    }
  }

  private static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path each : (Iterable<Path>) all::iterator) {
        if (Files.exists(each)) {
          Files.copy(each, to.resolve(from.relativize(each).toString()));
        }
      }
    }
  }

  @Test
  void checkpointsAreTakenKeptInNumberAndCarryEverything() throws Exception {
    MetadataServerOptions options =
        MetadataServerOptions.single(directory, 0, "test")
            .withTimes(MasterFixture.TIMES, MasterFixture.KEEPER_TIMES)
            .withRaft(new RaftOptions(50, false));
    SessionReply session;
    try (MasterFixture master = new MasterFixture(options, 3)) {
      master.createVolume("demo", 3);
      session = master.openSession("demo");
      for (int i = 0; i < 220; i++) {
        master.ok(master.create(session.getSession(), session.getRoot(), "f" + i, false));
      }
      await().atMost(SOON).until(() -> checkpoints().size() == 2);
    }
    // The live store is lost: the newest checkpoint and the log behind it bring everything back.
    DurableFiles.deleteTree(directory.resolve("state").resolve("live"));
    try (MasterFixture master = new MasterFixture(options, 3)) {
      assertThat(entryCount(master, session.getRoot())).isEqualTo(220);
    }
  }

  private List<Path> checkpoints() throws IOException {
    return DurableFiles.list(directory.resolve("state")).stream()
        .filter(path -> path.getFileName().toString().startsWith("checkpoint-"))
        .toList();
  }

  @Test
  void directoryInUseIsRefused() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 0)) {
      assertThat(master.server.cluster()).isNotZero();
      assertThatThrownBy(
              () ->
                  new MetadataServer(
                      MetadataServerOptions.single(directory, 0, "test"),
                      address -> null,
                      new FakeLockd(),
                      SystemClock.INSTANCE,
                      (agent, cause) -> {}))
          .hasMessageContaining("in use by another process");
    }
  }

  @Test
  void volumeNeedsAsManyDaemonsAsReplicas() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 2)) {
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
  }

  @Test
  void volumeGoesToTheDaemonsWithMostFreeSpace() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 4)) {
      VolumeRow volume = master.createVolume("demo", 2);
      long set = volume.getSets(0).getSet();
      assertThat(master.daemons.stream().map(daemon -> daemon.hasReplica(set)))
          .containsExactly(false, false, true, true);
      assertThat(volume.getMinReplicas()).isEqualTo(2);
      assertThat(volume.getState()).isEqualTo("LIVE");
    }
  }

  @Test
  void minReplicasChangeAtANewEpoch() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      SetConfigMessage before = master.createVolume("demo", 3).getSets(0);
      VolumeRow changed = master.ok(minReplicas(1)).getVolume().getVolume();
      assertThat(changed.getMinReplicas()).isEqualTo(1);
      assertThat(changed.getSets(0).getMinReplicas()).isEqualTo(1);
      assertThat(changed.getSets(0).getEpoch()).isEqualTo(before.getEpoch() + 1);
      assertThat(master.ok(minReplicas(1)).getVolume().getVolume())
          .as("repeated")
          .isEqualTo(changed);
      Reply refused = master.call(minReplicas(4));
      assertThat(Replies.code(refused)).isEqualTo(ErrorCode.INVALID_ARGUMENT);
      assertThat(refused.getMessage()).isEqualTo("min-replicas must be 1 to 3, not 4");
    }
  }

  private static Request minReplicas(int least) {
    return Request.newBuilder()
        .setChangeVolume(ChangeVolume.newBuilder().setName("demo").setMinReplicas(least))
        .build();
  }

  @Test
  void volumeWhoseReplicaCannotBeMadeIsTakenBack() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      master.daemons.get(0).setAway(true);
      Reply refused =
          master.call(
              Request.newBuilder()
                  .setTimeoutMs(1500)
                  .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(3))
                  .build());
      assertThat(refused.getMessage()).contains("127.0.0.1:9001").contains("cannot make a replica");
      master.daemons.get(0).setAway(false);
      await().atMost(SOON).until(() -> code(master, getVolume()) == ErrorCode.NOT_FOUND);
      master.createVolume("demo", 3);
    }
  }

  /** The command's connection broke, it asks again, and the master has made the volume or does. */
  @Test
  void createWhoseAnswerWasLostIsAnsweredWithTheSameVolume() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      master.daemons.get(0).setAway(true);
      CompletableFuture<Reply> lost = master.send(createVolume(7));
      await().atMost(SOON).until(() -> code(master, getVolume()) == ErrorCode.OK);
      CompletableFuture<Reply> joined = master.send(createVolume(7));
      assertThat(code(master, createVolume(8))).isEqualTo(ErrorCode.EXISTS);
      assertThat(lost).isNotDone();
      assertThat(joined).isNotDone();
      master.daemons.get(0).setAway(false);
      VolumeRow made = lost.get(30, TimeUnit.SECONDS).getVolume().getVolume();
      assertThat(made.getState()).isEqualTo("LIVE");
      assertThat(joined.get(30, TimeUnit.SECONDS).getVolume().getVolume()).isEqualTo(made);
      master.daemons.get(0).setAway(true);
      assertThat(master.ok(createVolume(7)).getVolume().getVolume()).isEqualTo(made);
      assertThat(code(master, getVolume())).isEqualTo(ErrorCode.OK);
      assertThat(code(master, createVolume(8))).isEqualTo(ErrorCode.EXISTS);
      assertThat(code(master, createVolume(0))).isEqualTo(ErrorCode.EXISTS);
    }
  }

  private static Request createVolume(long id) {
    return Request.newBuilder()
        .setCreateVolume(CreateVolume.newBuilder().setName("demo").setReplicas(3).setRequestId(id))
        .build();
  }

  private static Request getVolume() {
    return Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName("demo")).build();
  }

  private static ErrorCode code(MasterFixture master, Request request) {
    return Replies.code(master.call(request));
  }

  @Test
  void deletedVolumeIsGoneWithItsReplicasAndInodes() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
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
      await().atMost(SOON).until(() -> code(master, getVolume()) == ErrorCode.NOT_FOUND);
      assertThat(master.daemons).noneMatch(daemon -> daemon.hasReplica(set));
      Request root =
          Request.newBuilder()
              .setGetAttributes(GetAttributes.newBuilder().setInode(session.getRoot()))
              .build();
      assertThat(code(master, root)).isNotEqualTo(ErrorCode.OK);
    }
  }

  private static Request deleteVolume(boolean force) {
    return Request.newBuilder()
        .setDeleteVolume(DeleteVolume.newBuilder().setName("demo").setForce(force))
        .build();
  }

  @Test
  void unknownVolumeCannotBeOpened() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 0)) {
      Reply refused =
          master.call(
              Request.newBuilder()
                  .setOpenSession(OpenSession.newBuilder().setVolume("nope"))
                  .build());
      assertThat(Replies.code(refused)).isEqualTo(ErrorCode.NOT_FOUND);
      assertThat(refused.getMessage()).isEqualTo("there is no volume named 'nope'");
    }
  }

  @Test
  void sessionThatIsNotRenewedEndsUnclean() throws Exception {
    MetadataServerOptions options =
        MetadataServerOptions.single(directory, 0, "test")
            .withTimes(MasterFixture.SHORT_LIVES, MasterFixture.KEEPER_TIMES);
    try (MasterFixture master = new MasterFixture(options, 3)) {
      master.createVolume("demo", 3);
      SessionReply session = master.openSession("demo");
      SessionReply renewed = master.openSession("demo");
      long[] lastNs = {System.nanoTime()};
      await()
          .atMost(SOON)
          .until(
              () -> {
                ErrorCode code = Replies.code(master.renew(renewed.getSession()));
                // On a machine that is that slow nobody has renewed it in time.
                boolean inTime = System.nanoTime() - lastNs[0] < MasterFixture.SHORT_LIFE_NS;
                assertThat(code == ErrorCode.OK || !inTime).as("renewed in time: " + code).isTrue();
                lastNs[0] = System.nanoTime();
                return !master.lockd.ended.isEmpty();
              });
      assertThat(master.lockd.ended.peek())
          .isEqualTo(new FakeLockd.Ended(session.getSession(), false));
      assertThat(Replies.code(master.renew(session.getSession())))
          .isEqualTo(ErrorCode.SESSION_ENDED);
      assertThat(code(master, master.create(session.getSession(), session.getRoot(), "a", false)))
          .isEqualTo(ErrorCode.SESSION_ENDED);
    }
  }

  @Test
  void closedSessionEndsClean() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      master.createVolume("demo", 3);
      SessionReply session = master.openSession("demo");
      master.ok(
          Request.newBuilder()
              .setSession(session.getSession())
              .setCloseSession(CloseSession.getDefaultInstance())
              .build());
      await().atMost(SOON).until(() -> !master.lockd.ended.isEmpty());
      assertThat(master.lockd.ended.peek().clean()).isTrue();
    }
  }

  /** All of lockd hears it as it hears of every end, also who did not ask. */
  @Test
  void sessionThatLockdWantsToEndIsToldToItUnclean() throws Exception {
    MetadataServerOptions options =
        MetadataServerOptions.single(directory, 0, "test")
            .withTimes(MasterFixture.SHORT_LIVES, MasterFixture.KEEPER_TIMES);
    try (MasterFixture master = new MasterFixture(options, 3)) {
      master.createVolume("demo", 3);
      long session = master.openSession("demo").getSession();
      master.term.master().endSession(session, "in vain", () -> {});
      assertThat(Replies.isOk(master.renew(session))).isFalse();
      await().atMost(SOON).until(() -> !master.lockd.ended.isEmpty());
      assertThat(master.lockd.ended.peek()).isEqualTo(new FakeLockd.Ended(session, false));
    }
  }

  @Test
  void eachLeadBeginsANewerTermOfLockdWithTheOpenSessions() throws Exception {
    long first;
    long session;
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      first = master.term.number();
      assertThat(master.term.sessions()).isEmpty();
      master.createVolume("demo", 3);
      session = master.openSession("demo").getSession();
    }
    try (MasterFixture master = new MasterFixture(directory, 3)) {
      assertThat(master.term.number()).isGreaterThan(first);
      assertThat(master.term.sessions()).containsExactly(session);
      Request status =
          Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();
      assertThat(master.ok(status).getClusterStatus().getLockdTerm())
          .isEqualTo(master.term.number());
    }
  }

  @Test
  void changeWithoutSessionIsRefused() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 0)) {
      assertThat(code(master, master.create(0, 1, "a", false))).isEqualTo(ErrorCode.BAD_REQUEST);
    }
  }

  @Test
  void filesystemHasTheRoomOfItsFullestMember() throws Exception {
    try (MasterFixture master = new MasterFixture(directory, 3)) {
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
}
