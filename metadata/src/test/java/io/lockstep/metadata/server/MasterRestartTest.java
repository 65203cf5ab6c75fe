package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetHealRate;
import io.lockstep.wire.message.Walk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** A master on a real directory, with daemons and a lockd that exist in memory only. */
@Execution(ExecutionMode.CONCURRENT)
class MasterRestartTest {
  @TempDir Path directory;

  private static Request walk(SessionReply session, String name) {
    return Request.newBuilder()
        .setSession(session.getSession())
        .setWalk(
            Walk.newBuilder().setInode(session.getRoot()).addNames(ByteString.copyFromUtf8(name)))
        .build();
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
  void healRateOutlivesARestartAndReachesTheDaemons() throws Exception {
    SetHealRate rate = SetHealRate.newBuilder().setBytesPerSecond(5).build();
    try (MasterFixture master = new MasterFixture(directory, 1)) {
      Request beat = master.daemons.get(0).heartbeat();
      assertThat(master.call(beat).getDaemonHeartbeat().getHealBytesPerSecond()).isZero();
      master.ok(Request.newBuilder().setSetHealRate(rate).build());
      master.until(
          "the rate reaches the daemon",
          () -> master.call(beat).getDaemonHeartbeat().getHealBytesPerSecond() == 5);
    }
    try (MasterFixture master = new MasterFixture(directory, 1)) {
      Reply registered = master.ok(master.daemons.get(0).registration());
      assertThat(registered.getRegisterDaemon().getHealBytesPerSecond()).isEqualTo(5);
    }
  }

  @Test
  @Tag("long")
  void masterStopsWhenItsDirectoryIsGone() throws Exception {
    Path data = directory.resolve("data");
    try (MasterFixture master = new MasterFixture(data, 0)) {
      Files.move(data, directory.resolve("aside"));
      master.until("the master stops", () -> master.failure.get() != null);
      Throwable reason = master.failure.getAndSet(null);
      assertThat(reason).hasMessageContaining(data + " was removed or replaced");
      assertThat(master.server.isLeading()).isFalse();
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
      assertThat(master.entryCount(session.getRoot())).isEqualTo(100);
      assertThat(master.call(last).getCreateInode().getCreated()).isTrue();
    }
  }

  /** Copies the store before the log, so that it has no entry that the log lacks. */
  private static void copyTree(Path from, Path to) throws IOException {
    try (Stream<Path> all = Files.walk(from)) {
      for (Path each :
          all.filter(Files::isRegularFile).sorted(Comparator.reverseOrder()).toList()) {
        Path copy = to.resolve(from.relativize(each));
        Files.createDirectories(copy.getParent());
        Files.copy(each, copy);
      }
    }
  }

  @Test
  @Tag("long")
  void checkpointsAreTakenKeptInNumberAndCarryEverything() throws Exception {
    MetadataServerOptions options =
        MetadataServerOptions.single(directory, 0, "test").withRaft(new RaftOptions(50, false));

    SessionReply session;
    try (MasterFixture master = new MasterFixture(options, 3)) {
      master.createVolume("demo", 3);
      session = master.openSession("demo");
      for (int i = 0; i < 220; i++) {
        master.ok(master.create(session.getSession(), session.getRoot(), "f" + i, false));
      }
      master.until("two checkpoints", () -> checkpoints().size() == 2);
    }
    // The live store is lost: the newest checkpoint and the log behind it bring everything back.
    DurableFiles.deleteTree(directory.resolve("state").resolve("live"));
    try (MasterFixture master = new MasterFixture(options, 3)) {
      assertThat(master.entryCount(session.getRoot())).isEqualTo(220);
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
      assertThatThrownBy(() ->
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
}
