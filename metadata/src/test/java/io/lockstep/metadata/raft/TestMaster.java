package io.lockstep.metadata.raft;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ManualAgent;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.store.Generations;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.FollowerInfoProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.TransactionContext;

/**
 * The state of one master on a real disk, without Ratis: the test makes the calls of Ratis. What an
 * entry changes depends only on its index, so that two masters agree. Confined to its test, but for
 * {@link #hash} and {@link #check}.
 */
final class TestMaster implements AutoCloseable {
  static final String ADDRESS = "leader:1";

  private static final int NAMES = 300;
  private static final byte[] LAST = bytes("last");

  final ManualAgent agent = new ManualAgent();
  final Generations generations = new Generations();
  final Checkpoints checkpoints;
  final CheckpointInstall install;
  final CheckpointServer server;
  final ReplicatedState state;
  private final Path directory;
  private long index;

  TestMaster(Path directory, PeerDirectory peers, InstallSteps steps) throws IOException {
    checkpoints = new Checkpoints(directory);
    install =
        new CheckpointInstall(
            generations, checkpoints, peers, agent, InstallRules.PRODUCTION, steps);
    server = new CheckpointServer(checkpoints, this::takeCheckpoint, new Inline(agent));
    state = new ReplicatedState(generations, checkpoints, directory, new Events(), install);
    state.setMasters(all -> {}, leader -> ADDRESS);
    this.directory = directory;
    try {
      state.open();
    } catch (IOException | RuntimeException e) {
      state.close();
      throw e;
    }
    index = state.getLastAppliedTermIndex().getIndex();
  }

  static TestMaster alone(Path directory) throws IOException {
    return new TestMaster(
        directory,
        address -> {
          throw new AssertionError("calls " + address);
        },
        step -> {});
  }

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  /** Executes the next {@code count} entries of the log. */
  void apply(int count) {
    for (int i = 0; i < count; i++) {
      index++;
      LogEntryProto entry =
          LogEntryProto.newBuilder()
              .setTerm(1)
              .setIndex(index)
              .setStateMachineLogEntry(
                  StateMachineLogEntryProto.newBuilder()
                      .setLogData(
                          org.apache.ratis.thirdparty.com.google.protobuf.ByteString.copyFrom(
                              LogEntry.newBuilder().setVersion(1).build().toByteArray())))
              .build();
      state
          .applyTransaction(
              TransactionContext.newBuilder().setStateMachine(state).setLogEntry(entry).build())
          .join();
    }
  }

  void applyUpTo(int lastIndex) {
    apply((int) (lastIndex - index));
  }

  /** Starts the scrub, and lets this time pass. */
  void scrubFor(long timeNs) {
    new StateScrub(directory, generations, checkpoints, agent).start();
    agent.advance(TimeUnit.NANOSECONDS.toMillis(timeNs));
  }

  /** The last entry of a directory whose name contains {@code part}. */
  static Path file(Path directory, String part) throws IOException {
    return DurableFiles.list(directory).stream()
        .filter(file -> String.valueOf(file.getFileName()).contains(part))
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  CompletableFuture<?> takeCheckpoint() {
    state.wantCheckpoint();
    return CompletableFuture.completedFuture(state.takeSnapshot());
  }

  /** Tells this master that the log of the leader begins at {@code firstAvailable}. */
  CompletableFuture<TermIndex> notifyInstall(long firstAvailable) {
    RaftPeerProto leader = RaftPeerProto.getDefaultInstance();
    RoleInfoProto role =
        RoleInfoProto.newBuilder()
            .setFollowerInfo(
                FollowerInfoProto.newBuilder()
                    .setLeaderInfo(ServerRpcProto.newBuilder().setId(leader)))
            .build();
    return state.notifyInstallSnapshotFromLeader(role, TermIndex.valueOf(1, firstAvailable));
  }

  /** Installs as Ratis does. Returns the last entry of the new state, or null. */
  TermIndex install(long firstAvailable) throws IOException {
    CompletableFuture<TermIndex> ready = notifyInstall(firstAvailable);
    agent.advance(10_000);
    if (ready.isCompletedExceptionally() || ready.join() == null) {
      return null;
    }
    state.pause();
    state.reinitialize();
    index = state.getLastAppliedTermIndex().getIndex();
    return ready.join();
  }

  /** A hash over everything in the current state. Fails if there is none to be read. */
  long hash() {
    try (KvStore.Snapshot snapshot = snapshot()) {
      return hash(snapshot, () -> {});
    }
  }

  KvStore.Snapshot snapshot() {
    KvStore.Snapshot snapshot = generations.snapshot();
    if (snapshot == null) {
      throw new AssertionError("a reader meets a closed generation");
    }
    return snapshot;
  }

  /**
   * @param inTheMiddle runs when some of the pairs have been read
   */
  static long hash(KvStore.Snapshot snapshot, Runnable inTheMiddle) {
    CRC32C crc = new CRC32C();
    int[] count = {0};
    snapshot.scan(
        new byte[] {0},
        null,
        (key, value) -> {
          crc.update(key);
          crc.update(value);
          if (++count[0] == NAMES / 3) {
            inTheMiddle.run();
          }
          return true;
        });
    return (long) count[0] << 32 | crc.getValue();
  }

  /** The data is what the applied index says. */
  void check() {
    try (KvStore.Snapshot snapshot = snapshot()) {
      TermIndex applied = LastEntry.of(snapshot);
      byte[] last = snapshot.get(LAST);
      String found = last == null ? null : new String(last, StandardCharsets.UTF_8);
      if (applied != null && !String.valueOf(applied.getIndex()).equals(found)) {
        throw new AssertionError("data of entry " + found + " with the index " + applied);
      }
    }
  }

  @Override
  public void close() {
    state.close();
  }

  /** Entry i makes one name and deletes another. */
  private static final class Events implements QuietEvents {
    @Override
    public List<Reply> apply(KvTransaction state, LogEntry entry, long index) {
      state.delete(bytes("name-" + index * 7 % NAMES));
      state.put(bytes("name-" + index % NAMES), bytes("made by entry " + index));
      state.put(LAST, bytes(String.valueOf(index)));
      return List.of();
    }

    @Override
    public void onFailure(String what, Throwable failure) {
      throw new AssertionError(what, failure);
    }
  }

  /** Runs tasks at once, and timers when the time of {@code timers} has come. Immutable. */
  private record Inline(ManualAgent timers) implements Agent {
    @Override
    public boolean execute(Runnable task) {
      task.run();
      return true;
    }

    @Override
    public Timer schedule(long delayNs, Runnable task) {
      if (delayNs == 0) {
        task.run();
        return () -> {};
      }
      return timers.schedule(delayNs, task);
    }

    @Override
    public Clock clock() {
      return timers;
    }
  }
}
