package io.lockstep.metadata.raft;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.IoReason;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Lineage;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.store.Generations;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.RocksKvStore;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.LogPosition;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.LifeCycle;
import org.apache.ratis.util.function.CheckedRunnable;
import org.jspecify.annotations.Nullable;

/**
 * Executes the entries of the log on the store. Each entry is one batch, which also contains the
 * index of the entry. So after a crash, the data and the index match (I8).
 *
 * <p>An entry that cannot be executed is never skipped. The failure is reported to {@link
 * RaftEvents#onFailure}, and this master executes nothing more.
 *
 * <p>Confined to Ratis' updater thread, but for reads of the {@link Generations}.
 */
final class ReplicatedState extends BaseStateMachine {
  /** Notes a feature level durably, so that older software refuses this master's directory. */
  interface LevelRecord {
    void raise(int level) throws IOException;
  }

  private final Generations generations;
  private final Checkpoints checkpoints;
  private final Path log;
  private final RaftEvents events;
  private final CheckpointInstall install;
  private final StateDigest digest;
  private final LogRetention retention = new LogRetention();
  private final AtomicBoolean checkpointWanted = new AtomicBoolean();
  private long applied = -1;
  private boolean failed;
  private volatile DataApi segmentNames = DataApi.DEFAULT;
  private volatile boolean closing;
  private volatile CheckedRunnable<IOException> onOpened = () -> {};
  private volatile @Nullable RaftSeals seals;
  private volatile LogPosition position = LogPosition.getDefaultInstance();
  private volatile Consumer<Map<String, String>> masters = _ -> {};
  private volatile UnaryOperator<String> addresses = _ -> "";
  private volatile LevelRecord levelRecord = _ -> {};
  private volatile long logBytesMax = Long.MAX_VALUE;
  private volatile Runnable askForCheckpoint = () -> {};

  /** Of the entries since the last checkpoint, or the last request for one. */
  private long logBytes;

  /**
   * @param log the directory of the log, for error messages
   */
  ReplicatedState(
      Generations generations,
      Checkpoints checkpoints,
      Path log,
      RaftEvents events,
      CheckpointInstall install) {
    this.generations = generations;
    this.checkpoints = checkpoints;
    this.log = log;
    this.events = events;
    this.install = install;
    this.digest = new StateDigest(checkpoints.health()::onFailure);
  }

  /**
   * Connects this state to the other masters. Called before the start.
   *
   * @param listener is told the addresses of all masters by their names, after each change of them
   * @param addresses finds the address of a master by its name; empty = not known
   */
  void setMasters(Consumer<Map<String, String>> listener, UnaryOperator<String> addresses) {
    this.masters = listener;
    this.addresses = addresses;
  }

  /** Sets what runs when the state can be read, and before Ratis begins an election. */
  void whenOpened(CheckedRunnable<IOException> task) {
    onOpened = task;
  }

  /** Called before the start. */
  void setLevelRecord(LevelRecord record) {
    levelRecord = record;
  }

  /**
   * Limits the log by bytes, because a start reads all of it. Ratis counts only entries, and one
   * entry may hold hundreds of changes. Called before the start.
   *
   * @param ask requests a checkpoint, and does not wait
   */
  void limitLog(long bytesMax, Runnable ask) {
    logBytesMax = bytesMax;
    askForCheckpoint = ask;
  }

  @Override
  public void notifyConfigurationChanged(long term, long index, RaftConfigurationProto next) {
    Map<String, String> all = new TreeMap<>();
    Stream.concat(next.getPeersList().stream(), next.getListenersList().stream())
        .forEach(peer -> all.put(peer.getId().toStringUtf8(), peer.getAddress()));
    masters.accept(all);
    try {
      if (seals != null && Files.exists(seals.groupFile())) {
        seals.onGroup(term, index, next);
      }
    } catch (IOException e) {
      LOG.warn("the list of masters gets no checksum: {}", IoReason.withFile(e));
    }
  }

  /** Asks for a checkpoint, after which Ratis deletes the log. Any thread. */
  void replaceLog() {
    askForCheckpoint.run();
  }

  /**
   * Another master has answered, and still installs a checkpoint or fetches the entries after it.
   */
  void onCatchingUp(String master) {
    retention.onCatchingUp(master, install.nowNs());
  }

  void onCaughtUp(String master) {
    retention.onCaughtUp(master);
  }

  /** A reader waits for the next checkpoint, so it is taken even while the log is kept. */
  void wantCheckpoint() {
    checkpointWanted.set(true);
  }

  /** The owner is closing the log: from now on, a stop of the Ratis server is not a failure. */
  void expectClose() {
    closing = true;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId groupId, RaftStorage storage)
      throws IOException {
    super.initialize(server, groupId, storage);
    segmentNames = new SegmentNames(storage.getStorageDir().getCurrentDir().toPath());
    seals = new RaftSeals(storage.getStorageDir().getCurrentDir().toPath());
    open();
    onOpened.run();
  }

  @Override
  public DataApi data() {
    return segmentNames;
  }

  /** Opens the newest whole state on this disk. */
  void open() throws IOException {
    getLifeCycle().transition(LifeCycle.State.STARTING);
    generations.publish(checkpoints.stores().open(checkpoints.newest()));
    readApplied();
    getLifeCycle().transition(LifeCycle.State.RUNNING);
  }

  private void readApplied() throws IOException {
    // A checkpoint may have skipped the entry that raised the level.
    try (KvStore.Snapshot state = generations.writable().snapshot()) {
      levelRecord.raise(new Catalogue(state).level());
      digest.load(state);
    }
    TermIndex found = LastEntry.of(generations.writable());
    if (found != null) {
      applied = found.getIndex();
      setLastAppliedTermIndex(found);
    }
    readPosition();
  }

  private void readPosition() {
    try (KvStore.Snapshot state = generations.writable().snapshot()) {
      position = Lineage.position(state, applied);
    }
  }

  /** Adds how this state is to a list of masters. Any thread. */
  void describe(ListMastersReply.Builder self) {
    checkpoints.health().describe(self.addAllDigests(digest.recent()));
    Optional.ofNullable(install.progress().view().row()).ifPresent(self::setInstall);
  }

  /** What has been executed. Any thread. */
  LogPosition position() {
    return position;
  }

  /**
   * The leader no longer has the entries that this master needs. Copies its newest checkpoint; the
   * old state serves meanwhile. When the future is complete, Ratis calls {@link #pause} and then
   * {@link #reinitialize}.
   */
  @Override
  public CompletableFuture<TermIndex> notifyInstallSnapshotFromLeader(
      RoleInfoProto role, TermIndex firstAvailable) {
    String leader = role.getFollowerInfo().getLeaderInfo().getId().getId().toStringUtf8();
    return install.begin(addresses.apply(leader), firstAvailable.getIndex());
  }

  /** Called on any thread, perhaps while an entry is executed. */
  @Override
  public void pause() {
    getLifeCycle().transition(LifeCycle.State.PAUSING);
    install.progress().onSwitching();
    getLifeCycle().transition(LifeCycle.State.PAUSED);
  }

  /** Publishes the state that was installed. Called on the updater thread, between two entries. */
  @Override
  public void reinitialize() throws IOException {
    getLifeCycle().transition(LifeCycle.State.STARTING);
    install.publish(getLastAppliedTermIndex());
    readApplied();
    getLifeCycle().transition(LifeCycle.State.RUNNING);
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return checkpoints;
  }

  /** Refuses all but a {@link Proposal}: no master could read it back from the log. */
  @Override
  public TransactionContext startTransaction(RaftClientRequest request) {
    TransactionContext transaction =
        TransactionContext.newBuilder()
            .setStateMachine(this)
            .setClientRequest(request)
            .setStateMachineContext(request.getMessage())
            .build();
    if (!(request.getMessage() instanceof Proposal)) {
      transaction.setException(new IOException("only a master itself writes to its log"));
    }
    return transaction;
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    LogEntryProto raftEntry = transaction.getLogEntry();
    long index = raftEntry.getIndex();
    logBytes += raftEntry.getStateMachineLogEntry().getLogData().size();
    if (index <= applied) {
      return CompletableFuture.completedFuture(Message.EMPTY);
    }
    if (failed) {
      return CompletableFuture.failedFuture(new IOException("an earlier entry failed"));
    }
    try {
      execute(raftEntry, transaction.getStateMachineContext());
      return CompletableFuture.completedFuture(Message.EMPTY);
    } catch (IOException | RuntimeException | Error e) {
      failed = true;
      events.onFailure("entry " + index + " of the log in " + log + " cannot be executed", e);
      return CompletableFuture.failedFuture(e);
    }
  }

  private void execute(LogEntryProto raftEntry, Object context) throws IOException {
    LogEntry entry = parse(raftEntry);
    List<Reply> replies;
    try (KvStore.Batch batch = generations.writable().begin()) {
      replies = events.apply(batch, entry, raftEntry.getIndex());
      Check.that(
          replies.size() == entry.getOperationsCount(),
          "%d replies to %d operations",
          replies.size(),
          entry.getOperationsCount());
      if (entry.getOperationsList().stream().anyMatch(LogOperation::hasRaiseLevel)) {
        levelRecord.raise(new Catalogue(batch).level());
      }
      LastEntry.put(batch, raftEntry.getTerm(), raftEntry.getIndex());
      digest.maybeStep(batch, entry, raftEntry.getIndex());
      batch.commit();
    }
    applied = raftEntry.getIndex();
    if (entry.getOperationsList().stream().anyMatch(Lineage::isStart)) {
      readPosition();
    } else {
      position = position.toBuilder().setApplied(applied).build();
    }
    updateLastAppliedTermIndex(raftEntry.getTerm(), raftEntry.getIndex());
    install.onApplied(applied);
    retention.onLogged(raftEntry.getSerializedSize());
    events.onApplied(entry, replies, applied);
    if (context instanceof Proposal proposal) {
      proposal.executed(replies);
    }
    if (logBytes >= logBytesMax) {
      logBytes = 0;
      askForCheckpoint.run();
    }
  }

  static LogEntry parse(LogEntryProto raftEntry) throws IOException {
    try {
      LogEntry entry =
          LogEntry.parseFrom(
              raftEntry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer());
      if (entry.getVersion() < FeatureLevel.FIRST || entry.getVersion() > FeatureLevel.HIGHEST) {
        throw new IOException(
            "it has format "
                + entry.getVersion()
                + ", this version knows up to "
                + FeatureLevel.HIGHEST
                + "; next step: upgrade this master");
      }
      if (!entry.getOperationsList().stream().allMatch(ReplicatedState::isKnown)) {
        throw new IOException(
            "it has an operation that this version does not know; next step: upgrade this master");
      }
      return entry;
    } catch (InvalidProtocolBufferException e) {
      throw new IOException("it is damaged; next step: lockstep master repair --data DIR", e);
    }
  }

  /** The body of an operation of a newer version is an unknown field, so it reads as not set. */
  private static boolean isKnown(LogOperation operation) {
    if (operation.hasRaiseLevel()) {
      return operation.getRaiseLevel().getLevel() <= FeatureLevel.HIGHEST;
    }
    return operation.hasMutation()
        ? operation.getMutation().getBodyCase() != Request.BodyCase.BODY_NOT_SET
        : operation.getBodyCase() != LogOperation.BodyCase.BODY_NOT_SET;
  }

  /** Called for Raft's own entries, after a restart also for some that are already applied. */
  @Override
  public void notifyTermIndexUpdated(long term, long index) {
    if (index > getLastAppliedTermIndex().getIndex()) {
      updateLastAppliedTermIndex(term, index);
    }
  }

  /**
   * Takes a checkpoint. Called between two entries, so the store matches the last one.
   *
   * @return up to which entry Ratis deletes the log; -1 if it failed, or the log is kept. After an
   *     exception, Ratis would not answer those who wait for the checkpoint
   */
  @Override
  public long takeSnapshot() {
    TermIndex at = getLastAppliedTermIndex();
    boolean wanted = checkpointWanted.getAndSet(false);
    boolean keepsLog = retention.keepsLog(install.nowNs(), checkpoints::newestBytes);
    if (checkpoints.failure() instanceof MasterDamage) {
      // Ratis would ask again after each entry.
      return -1;
    }
    if (at.getIndex() < 0 || failed || (keepsLog && !wanted)) {
      return -1;
    }
    try {
      // Raft's own entries (configurations, terms) change nothing in the store but this index.
      try (KvStore.Batch batch = generations.writable().begin()) {
        LastEntry.put(batch, at.getTerm(), at.getIndex());
        batch.commit();
      }
      checkpoints.take(generations.writable(), at);
      if (keepsLog) {
        return -1;
      }
      retention.onPurged();
      install.onCheckpoint();
      logBytes = 0;
      return at.getIndex();
    } catch (IOException e) {
      LOG.warn("cannot take a checkpoint: {}", IoReason.withFile(e));
      checkpoints.onFailed(e);
      return -1;
    } catch (RocksKvStore.StoreFailure e) {
      failed = true;
      events.onFailure("a checkpoint", e);
      return -1;
    }
  }

  @Override
  public void notifyLeaderReady() {
    events.onLeading();
  }

  @Override
  public void notifyLeaderChanged(RaftGroupMemberId self, RaftPeerId leader) {
    if (!self.getPeerId().equals(leader)) {
      events.onFollowing();
    }
  }

  @Override
  public void notifyNotLeader(Collection<TransactionContext> pending) {
    events.onFollowing();
    for (TransactionContext each : pending) {
      if (each.getStateMachineContext() instanceof Proposal proposal) {
        // The next leader may still execute it: the same request then gets the same answer (P11).
        proposal.failed(ErrorCode.DISCONNECTED, "this master lost the lead");
      }
    }
  }

  /**
   * The Ratis server has stopped. That is a failure unless we closed it. A master that wants to be
   * elected stops if the others answer that it is none of them.
   */
  @Override
  public void notifyServerShutdown(RoleInfoProto role, boolean allServer) {
    if (closing) {
      return;
    }
    if (role.getRole() == RaftPeerRole.CANDIDATE) {
      events.onFailure(
          "the other masters have removed this one",
          new IOException("if it is started again, it joins them again"));
    } else {
      // Ratis names no cause, also if it cannot read an entry back.
      events.onFailure(
          "the Raft server stopped by itself",
          LogRepair.hasDamage(log)
              ? MasterDamage.ofLog("the log in " + log + " cannot be read", null)
              : new IOException(role.toString()));
    }
  }

  @Override
  public void notifyLogFailed(Throwable cause, LogEntryProto failedEntry) {
    // A write into a part of a bad sector fails, too.
    boolean ofSector =
        Stream.iterate(cause, Objects::nonNull, Throwable::getCause)
            .anyMatch(each -> String.valueOf(each.getMessage()).contains("Input/output error"));
    events.onFailure(
        "cannot write the Raft log",
        ofSector ? MasterDamage.ofLog("the log in " + log + " has an I/O error", cause) : cause);
  }

  @Override
  public void close() {
    install.close();
    generations.close();
  }
}
