package io.lockstep.metadata.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread;
import io.lockstep.core.Build;
import io.lockstep.core.Check;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Pool;
import io.lockstep.lockd.server.Lockd;
import io.lockstep.lockd.server.LockdServer;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.Identities;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.raft.GroupCommit;
import io.lockstep.metadata.raft.MasterGroup;
import io.lockstep.metadata.raft.MasterRaft;
import io.lockstep.metadata.raft.OldLog;
import io.lockstep.metadata.raft.RaftEvents;
import io.lockstep.metadata.raft.ReplicatedLog;
import io.lockstep.metadata.raft.Witnesses;
import io.lockstep.metadata.room.Footprint;
import io.lockstep.metadata.server.context.MasterAgents;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.names.Mutations;
import io.lockstep.metadata.server.names.Queries;
import io.lockstep.metadata.server.names.StaleReads;
import io.lockstep.metadata.server.room.RoomGate;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.LargeRequests;
import io.lockstep.metadata.server.sessions.LoggedSessions;
import io.lockstep.metadata.server.sessions.OpenTable;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.server.sets.ForeignDaemons;
import io.lockstep.metadata.server.space.ChangedVolumes;
import io.lockstep.metadata.sets.ControllerRules;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.RequestRouter;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.message.AuthorityRecord;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The metadata master: serves the namespace, sessions, configurations, daemons and volumes of one
 * cluster, from its data directory.
 *
 * <p>To use it, construct it, pass requests to {@link #serving}, and call {@link #start}. It
 * answers NOT_LEADER until it leads and has executed all entries that were committed before. {@link
 * #close} ends it. Below {@link FeatureLevel#OLDEST_SERVED}, a leader only offers its {@link
 * Migration}.
 *
 * <p>If the log or the store fails, the master cannot continue. It calls the failure handler, which
 * must stop the process (I11).
 *
 * <p>Any thread may call it; each part guards itself.
 */
public final class MetadataServer implements RequestHandler, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MetadataServer.class);

  /** Requests of clients, daemons and the command line. The process routes them to this handler. */
  public static final Set<BodyCase> CLIENT_KINDS = MasterRequests.all();

  private static final long WATCH_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long STALL_NS = TimeUnit.SECONDS.toNanos(2);

  private final Build build;
  private final Clock clock;
  private final AgentThread.FailureHandler failures;
  private final Namespace namespace;
  private final MasterState state;
  private final MasterAgents agents;
  private final Agent agent;
  private final ReplicatedLog raft;
  private final GroupCommit commit;
  private final QueryThreads threads;
  private final StaleReads staleReads;
  private final Mutations mutations;
  private final RoomGate room;
  private final boolean withholdsNames;
  private final Certificates certificates;
  private final ProcessScopedParts lasting;
  private final SessionOpening opening;
  private final AtomicBoolean started = new AtomicBoolean();
  private final OpenTable openTable;
  private final ObjectVolumes objectVolumes;
  private final Sessions sessions;
  private final Witnesses witnesses = new Witnesses();
  private final AtomicLong applied = new AtomicLong(-1);
  private final AtomicLong leadershipChanges = new AtomicLong();
  private final ReentrantLock leadLock = new ReentrantLock();
  private final Condition led = leadLock.newCondition();

  // Null while this master does not lead. Confined to the master agent.
  private @Nullable Leadership lead;
  private @Nullable Control control;

  /** Takes the place of the lead below the oldest served level. Set on the master agent. */
  private volatile @Nullable Migration migration;

  private volatile String address = "";
  private volatile long lockdTerm;
  private volatile boolean leading;
  private volatile boolean keepsHistory;

  @GuardedBy("leadLock")
  private boolean closed;

  /**
   * Opens the data directory. Nothing runs before {@link #start}.
   *
   * @param peers to call storage daemons at the addresses that they announce
   * @param lockd of this process; runs while this master leads
   * @param failures called when this master cannot continue, and for bugs in its agents
   * @throws IOException with one line that a user can act on
   */
  public MetadataServer(
      MetadataServerOptions options,
      PeerDirectory peers,
      Lockd lockd,
      Clock clock,
      AgentThread.FailureHandler failures)
      throws IOException {
    this(
        options,
        peers,
        lockd,
        clock,
        MasterDirectory.open(options.dataDirectory(), options.cluster(), options.master()),
        failures);
  }

  private MetadataServer(
      MetadataServerOptions options,
      PeerDirectory peers,
      Lockd lockd,
      Clock clock,
      MasterDirectory directory,
      AgentThread.FailureHandler failures)
      throws IOException {
    this(
        options,
        peers,
        lockd,
        MasterAgents.threads(clock, options.queryThreads(), failures),
        events -> MasterRaft.open(directory, options.raft(), peers, clock, events),
        ControllerRules.PRODUCTION,
        (what, failure) -> {
          maybeMarkOld(directory, failure);
          failures.onFailure(what, failure);
        });
    watch(directory);
  }

  private static void maybeMarkOld(MasterDirectory directory, Throwable failure) {
    try {
      if (failure instanceof OldLog old && old.isProven()) {
        directory.markOld();
      }
    } catch (IOException e) {
      LOG.warn("the directory cannot be marked as an old copy: {}", e.getMessage());
    }
  }

  /** Stops the master when its directory is gone: all that it confirms would end with it. */
  private void watch(MasterDirectory directory) {
    try {
      directory.check();
      agent.schedule(WATCH_NS, () -> watch(directory));
    } catch (IOException e) {
      leading = false;
      failures.onFailure("this master cannot go on", e);
    }
  }

  /** Runs on the agents and the log of the caller. The simulator uses this constructor. */
  public MetadataServer(
      MetadataServerOptions options,
      PeerDirectory peers,
      Lockd lockd,
      MasterAgents agents,
      ReplicatedLog.Opener log,
      ControllerRules controllerRules,
      AgentThread.FailureHandler failures)
      throws IOException {
    this.build = Build.current(options.version());
    this.namespace = new Namespace();
    this.withholdsNames = controllerRules.withholdsNames();
    this.state = new MasterState(namespace, controllerRules.placement());
    this.agents = agents;
    this.agent = agents.control();
    this.clock = agent.clock();
    this.failures = failures;
    this.sessions = new Sessions(options.times().leaseLifeNs(), STALL_NS);
    this.openTable = OpenTable.beside(lockd.leasesMax());
    this.raft = log.open(new Events());
    this.objectVolumes = new ObjectVolumes(raft, namespace);
    this.threads = new QueryThreads(agents.queries(), failures::onFailure);
    this.staleReads = new StaleReads(raft, namespace, threads);
    this.commit = new GroupCommit(agents.commit(), raft, options.entriesInFlightMax());
    MasterContext context =
        new MasterContext(agent, options.times(), raft, commit, peers, _ -> null);
    DelegationRecalls delegations =
        new DelegationRecalls(context, sessions, this::hasRoomToDelegate);
    this.room = new RoomGate(context, delegations, () -> raft.group().getLacksRoom());
    ProcessScopedParts.MasterName name =
        new ProcessScopedParts.MasterName(
            raft.cluster(), options.version(), () -> address, raft::masterAddresses);
    this.mutations =
        new Mutations(
            context, namespace, sessions, openTable, delegations, lockd, () -> lockdTerm, room);
    this.certificates = new Certificates(context, threads, name);
    this.lasting =
        new ProcessScopedParts(
            options,
            controllerRules,
            name,
            context,
            raft,
            peers,
            namespace,
            sessions,
            openTable,
            delegations,
            room,
            new Queries(raft, namespace, openTable, delegations, lockd, applied, threads),
            threads,
            new ChangedVolumes(namespace, sessions::volume),
            new ForeignDaemons(raft.cluster()),
            lockd,
            () -> lockdTerm,
            this::isLeading,
            () -> keepsHistory,
            this::stopAsOld);
    this.opening = new SessionOpening(lasting);
  }

  private boolean hasRoomToDelegate(long set) {
    return lead != null && !room.isClosed() && lead.growth.hasRoom(set);
  }

  /** The room that this master takes on its disk; empty if its log is a model. */
  public Optional<Footprint> footprint() {
    return raft.footprint();
  }

  private void stopAsOld() {
    leading = false;
    failures.onFailure(
        OldLog.STOPS, OldLog.behind(lasting.options().dataDirectory().toAbsolutePath()));
  }

  /** The cluster that the data directory belongs to. */
  public long cluster() {
    return raft.cluster();
  }

  /** Sets the address of this master that the cluster status shows. */
  public void announce(String hostAndPort) {
    address = hostAndPort;
    raft.announce(hostAndPort);
  }

  /** Whether this master leads for sure ({@link ReplicatedLog#hasLease}). Any thread. */
  public boolean hasLease() {
    return raft.hasLease();
  }

  /**
   * The handler of all requests of a master's process. Call before the start.
   *
   * @param routes those of the process besides this master and its lockd
   */
  public LeaderGate serving(LockdServer lockd, RequestRouter.Builder routes) {
    return gating(confining(keepingHistory(routing(lockd, routes))));
  }

  private RequestHandler routing(LockdServer lockd, RequestRouter.Builder routes) {
    return routes
        .route(lockd.observing(this), CLIENT_KINDS)
        .route(lockd, LockdServer.CLIENT_KINDS)
        .build();
  }

  /** Wraps the handler of all requests of this process, so that only a leader answers. */
  public LeaderGate gating(RequestHandler all) {
    return new LeaderGate(
        all, raft::hasLease, new HeldAnswers(agent, raft::proofOfLead)::hold, clock);
  }

  /** Starts the log. Returns before this master leads. */
  public void start() throws IOException {
    Check.that(!started.getAndSet(true), "started twice");
    agents.onStart().run();
    raft.start();
  }

  /**
   * Gives a new cluster its authority. From then on machines and clients can join. Fails with
   * CONFLICT if the cluster has another one.
   *
   * @param first the machine that made the authority, and signed its own certificate
   * @param then gets the result when it is in the log; on any thread
   */
  public void setAuthority(AuthorityRecord authority, Holder first, Consumer<Reply> then) {
    commit.submit(Certificates.note(first, clock.wallTimeNs()), _ -> {});
    commit.submit(LogOperation.newBuilder().setSetAuthority(authority), then::accept);
  }

  /**
   * Waits until this master leads, and either serves or awaits its {@link Migration}. Returns false
   * on a timeout or if it is closed.
   */
  public boolean awaitLeading(long timeoutNs) throws InterruptedException {
    long left = timeoutNs;
    leadLock.lock();
    try {
      while (!leading && migration == null && left > 0 && !closed) {
        left = led.awaitNanos(left);
      }
      return leading || (migration != null && !closed);
    } finally {
      leadLock.unlock();
    }
  }

  /** Whether this master leads and serves. */
  public boolean isLeading() {
    return leading;
  }

  /** Whether an automatic backup has pinned a state (P53). Call it on the master agent. */
  public boolean isBackingUp() {
    return lead != null && lead.backups.isUnderWay();
  }

  /** The entries and operations that this process proposed. They show how well it packs them. */
  public GroupCommit.Counts commitCounts() {
    return commit.counts();
  }

  @Override
  public void close() throws IOException {
    leadLock.lock();
    try {
      closed = true;
      leading = false;
      led.signalAll();
    } finally {
      leadLock.unlock();
    }
    agents.onClose().run();
    // The agent has ended, so this thread may touch its state.
    if (lead != null) {
      lead.surveys.close();
      lead.backups.close();
    }
    raft.close();
  }

  // ---- requests

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    BodyCase kind = request.getBodyCase();
    int known = responder.peer().level();
    // The first comparison saves nearly all requests a read of the store.
    if (known < FeatureLevel.HIGHEST && known < raft.level()) {
      payload.release();
      responder.fail(ErrorCode.WRONG_VERSION, FeatureLevel.refusal(raft.level(), known));
      return;
    }
    if (MasterGroup.KINDS.contains(kind)) {
      raft.masters().onRequest(request, payload, new VersionedResponder(responder, build, raft));
      if (request.hasReportMaster() && leading) {
        // If the inbox is full, the next tick looks.
        agent.execute(room::look);
      }
      return;
    }
    payload.release();
    Migration awaited = migration;
    if (awaited != null) {
      awaited.onRequest(request, responder);
    } else if (StaleReads.serves(request)) {
      staleReads.onRequest(request, responder);
    } else if (!leading
        || (request.getSession() != 0
            && kind != BodyCase.OPEN_SESSION
            && !sessions.contains(request.getSession()))) {
      refuseSession(request, responder);
    } else if (MasterRequests.QUERIES.contains(kind)) {
      lasting.queries().onQuery(request, mutations.inOrder(request, responder));
    } else if (request.getSnapshot() != 0) {
      responder.fail(ErrorCode.READ_ONLY, "a snapshot cannot be changed");
    } else if (MasterRequests.needsSeventhLevel(request) && raft.level() < FeatureLevel.SEVENTH) {
      responder.fail(
          ErrorCode.NOT_SUPPORTED, "this needs feature level 7: run lockstep cluster upgrade");
    } else if (MasterRequests.MUTATIONS.contains(kind) && kind != BodyCase.ADD_SEGMENT) {
      mutations.onRequest(request, responder);
    } else if (kind == BodyCase.CLOSE_INODES) {
      openTable.close(request.getSession(), request.getCloseInodes().getInodesList());
      responder.ok();

    } else if (Certificates.KINDS.contains(kind)) {
      certificates.onRequest(request, responder);
    } else if (!agent.execute(() -> serve(request, responder))) {
      responder.fail(ErrorCode.BUSY, "the master has too much to do");
    }
  }

  private void serve(Request request, Responder responder) {
    if (control == null) {
      refuseSession(request, responder);
    } else if (request.hasOpenSession()) {
      opening.admit(request.getOpenSession(), lead, responder);
    } else if (room.refuses(request)) {
      responder.reply(RoomGate.REFUSAL);
    } else if (request.hasAddSegment()) {
      lead.growth
          .place(request.getAddSegment())
          .ifPresentOrElse(
              set ->
                  control.beforeSegment(
                      request, responder, () -> mutations.onRequest(request, set, responder)),
              () -> responder.fail(ErrorCode.BUSY, "the volume is getting another replica set"));
    } else {
      control.serve(request, responder);
    }
  }

  /** Answers a request whose session is not open on this master. */
  private void refuseSession(Request request, Responder responder) {
    Migration awaited = migration;
    if (leading) {
      responder.fail(ErrorCode.SESSION_ENDED, "session " + request.getSession() + " has ended");
    } else {
      responder.reply(awaited == null ? notLeader(request) : awaited.refusal(responder.peer()));
    }
  }

  /** Daemons that look for a leader also tell which log may be elected (P30). */
  private Reply notLeader(Request request) {
    String leader = raft.leaderAddress();
    if (leader.isEmpty()) {
      witnesses.onSeen(request.getRegisterDaemon().getMemory().getLog());
      witnesses.onSeen(request.getDaemonHeartbeat().getMemory().getLog());
    }
    String old = raft.oldLog();
    return Replies.failure(
            ErrorCode.NOT_LEADER, old.isEmpty() ? "this master does not lead (yet)" : old)
        .toBuilder()
        .setLeader(leader)
        .build();
  }

  /**
   * Wraps the handler of all requests of this process, also of those to lockd, so that clients stay
   * in the volumes that their certificates are for.
   */
  public RequestHandler confining(RequestHandler all) {
    RequestHandler owning =
        new ProvisionerGate(
            all, agent::execute, () -> leading ? lasting.context() : null, this::refuseSession);
    return new LargeRequests(
        new ClientGate(
            new MirrorGate(owning, sessions),
            sessions,
            objectVolumes,
            threads,
            this::refuseSession),
        Pool.LARGE_REQUESTS.capacity());
  }

  /** Whether a file is in the volume of a session. Any thread; reads the store. */
  public boolean isInVolumeOf(long session, long inode) {
    return objectVolumes.exists(inode, sessions.volume(session));
  }

  /**
   * Makes this master record events while it leads. Wraps the handler of all requests of this
   * process, to see the changes by operators. Call before the start.
   */
  public RequestHandler keepingHistory(RequestHandler all) {
    keepsHistory = true;
    return new ChangeRecorder(all, () -> leading ? lasting.context() : null);
  }

  /** The names whose certificates are refused, as far as this master knows. Any thread. */
  public List<String> revoked() {
    try (KvStore.Snapshot state = raft.snapshot()) {
      return state == null ? List.of() : new Identities(state).revoked();
    }
  }

  @Override
  public void onForeignDaemon(UUID daemon, long cluster) {
    // If the inbox is full, this refusal is not counted.
    agent.execute(() -> lasting.foreign().onRefused(daemon, cluster, clock.nowNs()));
  }

  /** Runs a task on the master agent, even if its inbox is full. */
  private void enter(Runnable task) {
    agent.schedule(0, task);
  }

  /** Does nothing once the master is closed. */
  private void withState(Consumer<KvReader> reader) {
    try (KvStore.Snapshot pinned = raft.snapshot()) {
      if (pinned != null) {
        reader.accept(pinned);
      }
    }
  }

  // ---- the log

  /** Executes log entries and passes on the results. Confined to the log's updater thread. */
  private final class Events implements RaftEvents {
    private final LoggedSessions logged = new LoggedSessions(sessions, openTable);

    @Override
    public List<Reply> apply(KvTransaction transaction, LogEntry entry, long index) {
      lasting.changes().beforeEntry(transaction, entry);
      List<Reply> replies = state.apply(transaction, entry, index);
      if (withholdsNames) {
        mutations.onExecuted(entry, replies);
      }
      return replies;
    }

    @Override
    public void onApplied(LogEntry entry, List<Reply> replies, long index) {
      applied.set(index);
      lasting.changes().afterEntry(index);
      mutations.onApplied(entry, replies);
      for (int i = 0; i < replies.size(); i++) {
        LogOperation operation = entry.getOperations(i);
        if (operation.getBodyCase() != LogOperation.BodyCase.MUTATION
            && Replies.isOk(replies.get(i))) {
          onOperation(operation, replies.get(i));
        }
      }
    }

    private void onOperation(LogOperation operation, Reply reply) {
      logged.onApplied(operation, reply, clock.nowNs());
      if (operation.hasStartLockd()) {
        lockdTerm = reply.getStartLockd().getTerm();
      }
      enter(() -> {
        if (lead != null) {
          withState(now -> lead.onApplied(operation, reply, now));
        }
      });
    }

    @Override
    public void onLeading() {
      try (KvStore.Snapshot snapshot = raft.snapshot()) {
        if (snapshot == null) {
          return;
        }
        Catalogue catalogue = new Catalogue(snapshot);
        lockdTerm = catalogue.lockdTerm();
        logged.load(catalogue, clock.nowNs());
      }
      long begun = leadershipChanges.incrementAndGet();
      enter(() -> withState(now -> beginLead(begun, now)));
    }

    private void beginLead(long begun, KvReader now) {
      // Ratis may tell the end of a lead before its beginning.
      if (begun != leadershipChanges.get() || !raft.leads()) {
        return;
      }
      endLead();
      Catalogue catalogue = new Catalogue(now);
      Runnable again = () -> withState(later -> beginLead(begun, later));
      if (catalogue.level() >= FeatureLevel.OLDEST_SERVED) {
        lead = new Leadership(lasting);
        control = new Control(lead);
        lead.start(now);
        announceLead(/* serves= */ true);
        LOG.info("this master leads cluster {}", Long.toHexString(raft.cluster()));
      } else if (isNew(catalogue)) {
        raiseToFirstLevel(again);
      } else {
        migration = new Migration(lasting, catalogue.level(), again);
        announceLead(/* serves= */ false);
        LOG.warn("{}", FeatureLevel.tooLow("the cluster", catalogue.level()));
      }
    }

    /** A cluster that has never served has nothing to migrate. */
    private boolean isNew(Catalogue catalogue) {
      return catalogue.lockdTerm() == 0 && catalogue.daemons().isEmpty();
    }

    private void raiseToFirstLevel(Runnable again) {
      LogOperation.Builder raise = LogOperation.newBuilder();
      raise.getRaiseLevelBuilder().setLevel(lasting.options().firstLevel());
      commit.submit(raise, reply -> agent.schedule(Replies.isOk(reply) ? 0 : WATCH_NS, again));
    }

    private void announceLead(boolean serves) {
      leadLock.lock();
      try {
        leading = serves && !closed;
        led.signalAll();
      } finally {
        leadLock.unlock();
      }
    }

    private void endLead() {
      leading = false;
      Migration awaited = migration;
      if (awaited != null) {
        migration = null;
        awaited.close();
      }
      if (lead != null) {
        lead.close();
        lead = null;
        control = null;
      }
    }

    @Override
    public Witnesses witnesses() {
      return witnesses;
    }

    @Override
    public void onFollowing() {
      leadershipChanges.incrementAndGet();
      leading = false;
      enter(this::endLead);
    }

    @Override
    public void onFailure(String what, Throwable failure) {
      leading = false;
      failures.onFailure(what, failure);
    }
  }
}
