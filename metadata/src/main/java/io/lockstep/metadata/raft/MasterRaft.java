package io.lockstep.metadata.raft;

import io.lockstep.core.AgentThread;
import io.lockstep.core.Clock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Shell;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.room.Footprint;
import io.lockstep.metadata.room.StoreFootprint;
import io.lockstep.metadata.store.Generations;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SnapshotManagementRequest;
import org.apache.ratis.protocol.exceptions.LeaderNotReadyException;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.server.storage.RaftStorageMetadata;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicated log of one master, based on Apache Ratis. It proposes entries within the process
 * and holds the state that committed entries have produced. Immutable once started.
 */
public final class MasterRaft implements ReplicatedLog {
  private static final Logger LOG = LoggerFactory.getLogger(MasterRaft.class);
  private static final RaftPeer[] NONE = {};
  private static final int COPIES_WAITING_MAX = 64;
  private static final long TAKE_CHECKPOINT_MS = 30_000;

  private final MasterDirectory directory;
  private final Clock clock;
  private final PeerTransport transport;
  private final Generations generations = new Generations();
  private final ClientId client = ClientId.randomId();
  private final AtomicLong calls = new AtomicLong();
  private final RaftGroupId group;
  private final RaftPeerId self;
  private final AgentThread copies;
  private final AgentThread pace;
  private final AgentThread checks;
  private final StateScrub scrub;
  private final StateWatch watch;
  private final CheckpointInstall install;
  private final ReplicatedState state;
  private final RaftServer server;
  private final MasterGroup masters;
  private final Witnesses witnesses;
  private final LogGuard guard;
  private final LogCheck logCheck;
  private final LogScrub logScrub;
  private final RatisThreads threads;
  private volatile boolean atHighestLevel;

  /**
   * Opens the log. It owns {@code directory} from now on, and closes it if opening fails.
   *
   * @param peers calls the other masters
   */
  public static MasterRaft open(
      MasterDirectory directory,
      RaftOptions options,
      PeerDirectory peers,
      Clock clock,
      RaftEvents events)
      throws IOException {
    try {
      return new MasterRaft(directory, options, peers, clock, events);
    } catch (IOException | RuntimeException e) {
      directory.close();
      throw e;
    }
  }

  private MasterRaft(
      MasterDirectory directory,
      RaftOptions options,
      PeerDirectory peers,
      Clock clock,
      RaftEvents events)
      throws IOException {
    this.directory = directory;
    this.clock = clock;
    this.witnesses = events.witnesses();
    this.group = RaftGroupId.valueOf(RaftSeals.groupId(directory.cluster()));
    this.self = RaftPeerId.valueOf(directory.master());
    Path stored = directory.raft().resolve(group.getUuid().toString());
    DurableVote vote = new DurableVote(this::syncVote);
    this.transport =
        new PeerTransport(
            directory.master(), peers, clock, ElectionBackoff.ELECTION_NS, options.seeds(), vote);
    this.logCheck = LogCheck.ofFiles(directory);
    this.logScrub = new LogScrub(directory, peers, events);
    boolean known = Files.isDirectory(stored);
    if (known) {
      // Ratis would write into this file, which fails on a bad sector.
      Files.deleteIfExists(stored.resolve("in_use.lock"));
      transport.onRestart();
    }
    boolean alone = !options.joins() && directory.others().isEmpty();
    // One that joins others has a vote only when the leader has added it.
    RaftPeer[] voters = alone ? new RaftPeer[] {RaftPeer.newBuilder().setId(self).build()} : NONE;
    StateRepair.refuseOutvoted(directory);
    Checkpoints checkpoints = new Checkpoints(directory.state());
    if (logCheck.passes()) {
      StateRepair.dropCoveredLog(directory, checkpoints.newest());
      syncLog(directory);
    }
    this.copies = new AgentThread("master-copies", clock, COPIES_WAITING_MAX, events::onFailure);
    this.pace = new AgentThread("master-backoff", clock, 1, events::onFailure);
    this.install =
        new CheckpointInstall(generations, checkpoints, peers, copies, options.install(), _ -> {});
    this.state = new ReplicatedState(generations, checkpoints, directory.raft(), events, install);
    state.setLevelRecord(directory::raiseLevel);
    RaftProperties settings = RaftSettings.of(directory, options.snapshotEntries(), alone);
    this.server =
        RaftServer.newBuilder()
            .setServerId(self)
            .setGroup(RaftGroup.valueOf(group, voters))
            .setParameters(transport.parameters())
            .setStateMachineRegistry(_ -> {
              RaftSettings.forGroup(settings);
              return state;
            })
            .setProperties(settings)
            .setOption(known ? RaftStorage.StartupOption.RECOVER : RaftStorage.StartupOption.FORMAT)
            .build();
    this.guard =
        new LogGuard(
            directory.path(),
            witnesses,
            server.getDivision(group),
            state::position,
            why -> events.onFailure(OldLog.STOPS, why));
    transport.setGuard(guard);
    state.whenOpened(() -> {
      logCheck.compare(state.position().getApplied(), checkpoints.newest());
      logCheck.refuseDamage();
      askDaemons(peers);
    });
    this.masters =
        new MasterGroup(
            server,
            server.getDivision(group),
            transport,
            new CheckpointServer(
                checkpoints,
                () -> {
                  state.wantCheckpoint();
                  return takeCheckpoint();
                },
                copies),
            state::describe,
            directory.cluster());
    this.threads =
        new RatisThreads(
            server.getDivision(group), transport::areElectionsPaused, events::onFailure);
    this.checks = new AgentThread("master-checks", clock, 1, events::onFailure);
    this.scrub = new StateScrub(directory.state(), generations, checkpoints, checks);
    this.watch = new StateWatch(directory.state(), masters, checkpoints, peers, checks, events);
    state.setMasters(all -> copies.schedule(0, () -> keepOthers(all)), transport::addressOf);
    state.limitLog(options.snapshotBytes(), () -> copies.schedule(0, this::shortenLog));
  }

  /**
   * Ratis takes all entries that it reads at a start for flushed (P52). But a process that was
   * killed may have left the last ones in the kernel's cache alone.
   */
  private static void syncLog(MasterDirectory directory) throws IOException {
    Map.Entry<Long, Path> last = LogRepair.segments(directory).lastEntry();
    if (last != null) {
      DurableFiles.sync(last.getValue());
      DurableFiles.sync(RaftSeals.of(directory.path(), directory.cluster()).directory());
    }
  }

  private void syncVote() throws IOException {
    RaftServer.Division division = server.getDivision(group);
    RatisInternals.storeVote(division);
    RaftStorageMetadata vote = division.getRaftStorage().getMetadataFile().getMetadata();
    RaftSeals.of(directory.path(), directory.cluster())
        .syncVote(vote.getTerm(), vote.getVotedFor().toString());
  }

  private void askDaemons(PeerDirectory peers) {
    try (KvStore.Snapshot opened = snapshot()) {
      witnesses
          .ask(opened, peers)
          .completeOnTimeout(null, Witnesses.WAIT_NS, TimeUnit.NANOSECONDS)
          .join();
    }
  }

  /** Remembers the other masters for the next start. On the agent that copies checkpoints. */
  private void keepOthers(Map<String, String> all) {
    Map<String, String> others = new TreeMap<>(all);
    others.remove(self.toString());
    try {
      if (!others.equals(directory.others()) && !(others.isEmpty() && directory.isCopying())) {
        directory.keepOthers(others);
      }
    } catch (IOException e) {
      LOG.warn("the list of masters cannot be written: {}", e.getMessage());
    }
  }

  @Override
  public long cluster() {
    return directory.cluster();
  }

  @Override
  public MasterGroup masters() {
    return masters;
  }

  @Override
  public void announce(String hostAndPort) {
    transport.announce(hostAndPort);
    masters.announce(hostAndPort);
  }

  @Override
  public String leaderAddress() {
    return masters.leaderAddress();
  }

  @Override
  public List<String> masterAddresses() {
    return masters.addresses();
  }

  @Override
  public Map<String, String> otherMasters() {
    return masters.others();
  }

  @Override
  public ListMastersReply group() {
    return masters.list().getListMasters();
  }

  @Override
  public Optional<Footprint> footprint() {
    return Optional.of(new StoreFootprint(generations, state::replaceLog));
  }

  @Override
  public String oldLog() {
    return masters.oldLog();
  }

  @Override
  public boolean leads() {
    return masters.leads();
  }

  @Override
  public long leaderSilenceNs() {
    return transport.leaderSilenceNs();
  }

  @Override
  public boolean hasLease() {
    return masters.hasLease(clock.nowNs());
  }

  @Override
  public LeaderLease.Proof proofOfLead(long atNs) {
    return transport.lease().proof(masters.hasLease(atNs), atNs);
  }

  @Override
  public void start() throws IOException {
    if (MasterDirectory.isOld(directory.path())) {
      throw OldLog.behind(directory.path().toAbsolutePath());
    }
    if (logCheck.isDamaged()) {
      logCheck.refuseDamage();
    }
    copies.start();
    try {
      server.start();
      if (guard.isOldForGood()) {
        LOG.error("a storage daemon has seen entry {} of the log", witnesses.seenIndex());
        directory.markOld();
        throw OldLog.behind(directory.path().toAbsolutePath());
      }
      threads.watchLogWriter();
      masters.onStarted();
      pace.start();
      checks.start();
      checks.schedule(0, scrub::start);
      watch.askLater();
      logScrub.lookLater(checks);
      threads.watchElections(pace);
      adaptElections(server.getDivision(group));
    } catch (RuntimeException e) {
      // Ratis wraps a refusal by this check.
      logCheck.refuseDamage();
      throw unreadable(e);
    }
  }

  private void adaptElections(RaftServer.Division running) {
    transport.backoff().onTick();
    RatisInternals.setElectionMax(running, transport.backoff().timeoutNs());
    pace.schedule(ElectionBackoff.TICK_NS, () -> adaptElections(running));
  }

  /** Says which files Ratis cannot read. A failure without an IOException as cause is a bug. */
  private IOException unreadable(RuntimeException failure) {
    for (Throwable cause = failure.getCause(); cause != null; cause = cause.getCause()) {
      if (cause instanceof IOException) {
        return new IOException(
            "the log in "
                + directory.raft()
                + " cannot be read: "
                + cause.getMessage()
                + "; next step: lockstep master repair --data "
                + Shell.quote(directory.path()),
            failure);
      }
    }
    throw failure;
  }

  @Override
  public KvStore.Snapshot snapshot() {
    return generations.snapshot();
  }

  /** Each entry needs the level. It never falls, so the highest one is read only once. */
  @Override
  public int level() {
    if (atHighestLevel) {
      return FeatureLevel.HIGHEST;
    }
    int level = ReplicatedLog.super.level();
    atHighestLevel = level == FeatureLevel.HIGHEST;
    return level;
  }

  /** The last log entry that {@code state} contains; -1 = none. */
  public static long appliedIndex(KvReader state) {
    TermIndex applied = LastEntry.of(state);
    return applied == null ? -1 : applied.getIndex();
  }

  @Override
  public long appliedIndex() {
    try {
      return server.getDivision(group).getInfo().getLastAppliedIndex();
    } catch (IOException _) {
      return -1;
    }
  }

  @Override
  public void propose(LogEntry entry, Handler handler) {
    Proposal proposal = new Proposal(entry, handler);
    RaftClientRequest request =
        RaftClientRequest.newBuilder()
            .setClientId(client)
            .setServerId(self)
            .setGroupId(group)
            .setCallId(calls.incrementAndGet())
            .setMessage(proposal)
            .setType(RaftClientRequest.writeRequestType())
            .build();
    try {
      RatisInternals.submit(server.getDivision(group), request)
          .whenComplete((reply, failure) -> onDone(proposal, reply, failure));
    } catch (IOException | RuntimeException e) {
      // Ratis throws either kind while it closes.
      proposal.failed(ErrorCode.CLOSING, String.valueOf(e.getMessage()));
    }
  }

  /** How far this master is with the install of another master's checkpoint. */
  public InstallProgress installProgress() {
    return install.progress();
  }

  private void shortenLog() {
    // After a failure, the log grows until the next request.
    CompletableFuture<?> _ = takeCheckpoint();
  }

  private CompletableFuture<?> takeCheckpoint() {
    return server.snapshotManagementAsync(
        SnapshotManagementRequest.newCreate(
            client, self, group, calls.incrementAndGet(), TAKE_CHECKPOINT_MS));
  }

  private static void onDone(Proposal proposal, RaftClientReply reply, Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
    if (cause == null && reply != null && !reply.isSuccess()) {
      cause = reply.getException();
    }
    if (cause instanceof NotLeaderException || cause instanceof LeaderNotReadyException) {
      proposal.failed(ErrorCode.NOT_LEADER, cause.getMessage());
    } else if (cause != null) {
      proposal.failed(ErrorCode.CLOSING, String.valueOf(cause.getMessage()));
    }
    // Success needs nothing: the state machine has answered before Ratis did.
  }

  @Override
  public void close() throws IOException {
    state.expectClose();
    checks.close();
    install.close();
    server.close();
    copies.close();
    pace.close();
    generations.close();
    directory.close();
  }
}
