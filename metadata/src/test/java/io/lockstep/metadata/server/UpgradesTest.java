package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.lockstep.core.Await;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Times;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OpenCheckpoint;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StartLockd;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the leader does before and after it raises the feature level (P19). */
class UpgradesTest {
  private static final Build NEW = Build.current("0.2.0");
  private static final Request RAISE =
      Request.newBuilder().setRaiseLevel(RaiseLevel.newBuilder().setLevel(7)).build();
  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  private final ManualAgent agent = new ManualAgent();
  private final List<LogEntry> entries = new ArrayList<>();
  private final Map<String, String> masters = new TreeMap<>(Map.of("m2", "m2", "m3", "m3"));

  /** What the masters that run report, by their addresses, which are their names. */
  private final Map<String, String> running =
      new TreeMap<>(Map.of("m2", NEW.text(), "m3", NEW.text()));

  private Log log = new Log();
  private Runnable whileAsked = () -> {};

  /** Executes each entry at once. */
  private class Log implements ReplicatedLog {
    private final MemoryKvStore store = new MemoryKvStore();

    @Override
    public void propose(LogEntry entry, Handler handler) {
      entries.add(entry);
      try (KvStore.Batch batch = store.begin()) {
        List<Reply> replies = new MasterState(new Namespace()).apply(batch, entry, entries.size());
        batch.commit();
        handler.onExecuted(replies);
      }
    }

    @Override
    public Map<String, String> otherMasters() {
      return new TreeMap<>(masters);
    }

    @Override
    public KvStore.Snapshot snapshot() {
      return store.snapshot();
    }

    @Override
    public long appliedIndex() {
      return entries.size();
    }

    @Override
    public long cluster() {
      return 1;
    }

    @Override
    public void start() {}

    @Override
    public void close() {}
  }

  private Peer master(String address) {
    return (request, payload, timeoutNs, onReply) -> {
      whileAsked.run();
      ListMastersReply.Builder self = ListMastersReply.newBuilder().setSelf(address);
      onReply.onReply(
          running.containsKey(address)
              ? Reply.newBuilder().setListMasters(self.setVersion(running.get(address))).build()
              : Replies.failure(ErrorCode.TIMED_OUT, "silent"),
          Payload.EMPTY);
    };
  }

  private MasterContext context() {
    return new MasterContext(
        agent, Times.DEFAULT, log, new GroupCommit(agent, log, 1), this::master, daemon -> null);
  }

  private Reply raise(int level) {
    List<Reply> replies = new ArrayList<>();
    new Upgrades(context(), log::otherMasters, this::master, NEW).raise(level, replies::add);
    agent.advance(1);
    assertThat(replies).hasSize(1);
    return replies.get(0);
  }

  private void isRefused(int level, String why) {
    assertThat(raise(level).getMessage()).contains(why);
    assertThat(entries).as("an older master could not read them").isEmpty();
  }

  @Test
  void masterThatIsAwayPreventsTheRaiseUntilItIsRemoved() {
    running.remove("m3");
    isRefused(2, "master m3 does not answer");
    masters.remove("m3");
    assertThat(raise(2)).isEqualTo(Replies.OK);
  }

  @Test
  void countingOnlyMastersThatAnswerIsCaught() {
    log =
        new Log() {
          @Override
          public Map<String, String> otherMasters() {
            Map<String, String> answering = super.otherMasters();
            answering.keySet().retainAll(running.keySet());
            return answering;
          }
        };
    assertThatThrownBy(this::masterThatIsAwayPreventsTheRaiseUntilItIsRemoved)
        .hasMessageContaining("does not answer");
  }

  @Test
  void everyMasterHasToKnowTheLevel() {
    isRefused(FeatureLevel.HIGHEST + 1, "the leading master runs version 0.2.0");
    running.put("m2", "0.1.0");
    isRefused(2, "master m2 runs version 0.1.0");
    masters.put("m2", "m3");
    isRefused(2, "master m2 does not answer");
  }

  private Reply migrate() {
    List<Reply> replies = new ArrayList<>();
    new Upgrades(context(), log::otherMasters, this::master, NEW).migrate(replies::add);
    agent.advance(1);
    return replies.getFirst();
  }

  @Test
  void migrationOfThreeMastersWaitsForAnOlderOneButNotForAnAbsentOne() {
    running.put("m3", new Build("0.6.0", FeatureLevel.SIXTH).text());
    assertThat(migrate().getMessage()).endsWith("master m3 runs version 0.6.0");
    assertThat(entries).isEmpty();

    running.remove("m3");
    assertThat(migrate()).isEqualTo(Replies.OK);
    assertThat(entries).hasSize(1);
    assertThat(log.level()).isEqualTo(FeatureLevel.HIGHEST);
  }

  @Test
  void masterThatJoinsMeanwhilePreventsTheRaise() {
    whileAsked = () -> masters.put("m4", "m4");
    isRefused(2, "master m4");
  }

  /** A master of the first level stops at any other format, also after a checkpoint. */
  @Test
  void entriesAfterTheRaiseHaveTheLevelAsTheirFormat() {
    raise(2);
    context()
        .log(LogOperation.newBuilder().setStartLockd(StartLockd.getDefaultInstance()), reply -> {});
    agent.advance(1);
    assertThat(entries).extracting(LogEntry::getVersion).as("formats").containsExactly(1, 2);
  }

  @Test
  void entriesThatKeepTheirFormatAreCaught() {
    log =
        new Log() {
          @Override
          public int level() {
            return FeatureLevel.FIRST;
          }
        };
    assertThatThrownBy(this::entriesAfterTheRaiseHaveTheLevelAsTheirFormat)
        .hasMessageContaining("formats");
  }

  private static MetadataServerOptions options(Path directory) {
    return MetadataServerOptions.single(directory, 0, "test");
  }

  @Test
  void clusterKeepsItsLevelUntilTheRaiseAndThenRefusesOlderSoftware(@TempDir Path directory)
      throws Exception {
    PeerIdentity older =
        new PeerIdentity(Role.ADMIN, Holder.OF_SECRET, "test", 0, 0, null, 0, push -> true, 6);
    new MasterFixture(options(directory).withFirstLevel(6), 0).close();
    try (MasterFixture master = new MasterFixture(options(directory), 1)) {
      assertThat(
              Await.join(MasterRig.send(master.server, STATUS, older))
                  .getClusterStatus()
                  .getLevel())
          .isEqualTo(6);
      assertThat(directory.resolve("identity")).content().startsWith("lockstep-master 6");

      master.ok(RAISE);

      assertThat(Await.join(MasterRig.send(master.server, STATUS, older)).getMessage())
          .endsWith("use a newer lockstep");
      assertThat(directory.resolve("identity")).content().startsWith("lockstep-master 7");
      Request checkpoint =
          Request.newBuilder()
              .setOpenCheckpoint(OpenCheckpoint.newBuilder().setMinIndex(1))
              .build();
      assertThat(master.ok(checkpoint).getOpenCheckpoint().getLevel()).isEqualTo(7);
    }
  }

  /** As after a restore from a backup that is older than the raise. */
  @Test
  void clusterFollowsADaemonWhoseDirectoryHasAHigherLevel(@TempDir Path directory)
      throws Exception {
    try (MasterFixture master = new MasterFixture(options(directory).withFirstLevel(6), 1)) {
      Request.Builder registration = master.daemons.get(0).registration().toBuilder();
      registration.getRegisterDaemonBuilder().setLevel(7);
      master.ok(registration.build());
      Await.until(
          "the level is raised", () -> master.ok(STATUS).getClusterStatus().getLevel() == 7);
    }
  }
}
