package io.lockstep.replication.client;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.core.Outcome;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Times;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.leases.FileLease;
import io.lockstep.replication.leases.IdleLease;
import io.lockstep.replication.leases.LeaseProposal;
import io.lockstep.replication.leases.PiggybackedLeases;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.reads.ObjectReads;
import io.lockstep.replication.reads.WholeFiles;
import io.lockstep.replication.segments.Piece;
import io.lockstep.replication.session.Awaited;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.replication.session.Tenure;
import io.lockstep.replication.session.Waits;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.NewFile;
import io.lockstep.replication.writes.OwnershipEnds;
import io.lockstep.replication.writes.WrittenFiles;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DumpLocksReply;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetEpoch;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the files of one mount: leases, write-back, transactions to the members,
 * post-ops.
 *
 * <p>The clock of leases (P13): all leases live until {@code sent + holderLife} of the last renewal
 * that was answered. If half of that time passes without another renewal, everything buffered is
 * sent. At the end the leases are lost, the rest is dropped, and descriptors get EIO. A patient
 * mount only suspends them (P33).
 *
 * <p>Guarded by its agent, and by the concurrent map of its files.
 */
public final class ReplicationClient implements SessionEvents, AutoCloseable {
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** How often all files are checked. Those with operations are checked at each tick. */
  private static final long SWEEP_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long CLOSE_STEP_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long CLOSE_NS = TimeUnit.SECONDS.toNanos(12);

  /** A file, and how often it is open. Immutable, replaced within the map. */
  private record Entry(InodeContent content, int users) {}

  private final MountSession session;
  private final Engine engine;
  private final QuotaBudget quota;
  private final ObjectReads objects;
  private final WholeFiles wholeFiles;
  private final LeasePushes pushes;
  private final SessionChanges changes;
  private final ConcurrentHashMap<Long, Entry> entries = new ConcurrentHashMap<>();
  private final CacheDropper openFiles = new PagesOfOpenFiles();
  private volatile CacheDropper dropper = CacheDropper.NONE;
  private volatile LongConsumer attributesListener = inode -> {};
  private volatile LongConsumer changeListener = inode -> {};

  private final PiggybackedLeases rides = new PiggybackedLeases();
  private final Segments segments = new Segments();

  /** When all files were last checked. */
  private long sweptNs;

  private volatile boolean closed;

  /**
   * @param master the connection to the master and lockd; it numbers mutations and repeats requests
   * @param agent for this client alone
   */
  public ReplicationClient(
      Peer master,
      PeerDirectory peers,
      Agent agent,
      Times times,
      ReplicationOptions options,
      SessionReply session) {
    this(master, peers, agent, times, options, session, Waits.PARK);
  }

  /**
   * @param waits how callers' threads wait; tests on virtual time bring their own
   */
  public ReplicationClient(
      Peer master,
      PeerDirectory peers,
      Agent agent,
      Times times,
      ReplicationOptions options,
      SessionReply session,
      Waits waits) {
    this(master, peers, agent, times, options, session, waits, EagerLockHooks.PRODUCTION);
  }

  /**
   * @param lockSeam for reproductions
   */
  public ReplicationClient(
      Peer master,
      PeerDirectory peers,
      Agent agent,
      Times times,
      ReplicationOptions options,
      SessionReply session,
      Waits waits,
      EagerLockHooks lockSeam) {
    this.session = new MountSession(master, agent, times, options, waits);
    this.engine =
        new Engine(
            this.session,
            peers,
            lockSeam,
            inode -> attributesListener.accept(inode),
            this::onConfigChanged);
    this.quota = new QuotaBudget(this.session, this::files, engine.writes);
    this.objects = new ObjectReads(this.session, engine.members);
    this.pushes = new LeasePushes(this.session, rides, this::find, this::isOpen);
    this.wholeFiles = new WholeFiles(this.session, engine.members, lockSeam.coherence());
    this.changes = new SessionChanges(engine, rides, this::files);
    this.session.onOpened();
    changes.learnSets(session);
    this.session.run(this::tick);
  }

  /**
   * Sets the listener for a mount that caches attributes. It is called for each file whose size and
   * times this mount no longer knows better than the master.
   *
   * @param listener called on the agent, before {@link #withHeldValues} stops adding them; set
   *     before the first open
   */
  public void attributesListener(LongConsumer listener) {
    attributesListener = listener;
  }

  /**
   * Internal. Sets the listener for changes of what {@link #withHeldValues} adds. It runs on any
   * thread, before the call that has made the change returns.
   */
  public void changeListener(LongConsumer listener) {
    changeListener = listener;
  }

  /** Sets what drops the kernel's pages before a lease is released. Set before the first open. */
  public void cacheDropper(CacheDropper newDropper) {
    dropper = newDropper;
  }

  /**
   * Opens a file. As long as a file is open, each call returns the same object for it. Each open is
   * ended by one {@link FileContent#close}.
   */
  public FileContent open(Attributes attributes) {
    InodeContent content = open(new FileId(attributes.getInode(), attributes.getSet()), false);
    content.onOpened(attributes);
    return content;
  }

  private InodeContent open(FileId file, boolean segment) {
    return entries.compute(
            file.inode(),
            (inode, entry) -> {
              quota.onOpened(inode);
              return entry == null
                  ? new Entry(create(file, segment), 1)
                  : new Entry(entry.content, entry.users + 1);
            })
        .content;
  }

  /**
   * A lease to propose with a request that creates or opens a file. Null if it would be of no use.
   *
   * @param inode 0 = the request creates it
   */
  public @Nullable LeaseProposal propose(long inode, LeaseMode mode) {
    if (!session.isLeaseValid()) {
      return null;
    }
    if (inode == 0) {
      return rides.propose(mode);
    }
    // Under the lock of the entry: a file that is opened meanwhile would ask for the same lease id.
    LeaseProposal[] proposal = new LeaseProposal[1];
    Entry unused =
        entries.computeIfAbsent(
            inode,
            unknown -> {
              proposal[0] = rides.propose(inode, mode);
              return null;
            });
    return proposal[0];
  }

  /** The request with the proposal has failed. */
  public void withdraw(LeaseProposal proposal) {
    rides.take(proposal, 0);
  }

  /**
   * As {@link #open(Attributes)}, with the lease that came with the attributes.
   *
   * @param grant the default instance if none came
   */
  public FileContent open(Attributes attributes, LeaseProposal proposal, LeaseGrant grant) {
    rides.onCreated(proposal, attributes.getInode());
    FileContent content = open(attributes);
    Entry entry = entries.get(attributes.getInode());
    session.run(() -> onRidden(entry.content.file().lease(), proposal, grant));
    return content;
  }

  /** Lets a file be opened and written before the master knows of it. Ends its proposal. */
  public void onCreated(NewFile created) {
    long inode = created.attributes().getInode();
    rides.onCreated(created.proposal(), inode);
    open(created.attributes());
    FileWrites file = entries.get(inode).content.file();
    file.onCreated(created);
    release(inode);
    CompletableFuture<?> unused =
        created
            .logged()
            .thenAccept(grant -> session.run(() -> onLogged(file, created.proposal(), grant)));
  }

  private void onLogged(FileWrites file, LeaseProposal proposal, @Nullable LeaseGrant grant) {
    if (grant == null) {
      withdraw(proposal);
      file.onNotLogged();
    } else {
      onRidden(file.lease(), proposal, grant);
      file.onLogged();
    }
  }

  private void onRidden(FileLease lease, LeaseProposal proposal, LeaseGrant grant) {
    boolean good = rides.take(proposal, lease.file().inode());
    if (!grant.hasAttributes()) {
      return;
    }
    Mode mode = proposal.mode() == LeaseMode.EXCLUSIVE ? Mode.EXCLUSIVE : Mode.SHARED;
    engine.members.configs().heardOf(lease.file().set(), grant.getEpoch());
    boolean taken = good && session.isLeaseValid() && lease.onRidden(proposal.lease(), mode, grant);
    if (taken) {
      session.counters().add(Counters.Phase.LEASES_RIDDEN);
    } else {
      // Nothing was done under it.
      engine.leases.release(lease, proposal.lease(), true);
    }
  }

  /**
   * Reads an object of a snapshot, without a lease. See {@link ObjectReads#read}, also for what the
   * caller has to find out.
   */
  public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
    return objects.read(object, offset, target);
  }

  /** Whether the cluster lets this mount hold files and directories that it does not use (P20). */
  public boolean hasLeaseBudget() {
    return session.leaseBudget() > 0;
  }

  /** Fetches the bytes of these open files. See {@link WholeFiles#fetch}. */
  public void fetch(List<Long> inodes) {
    wholeFiles.fetch(
        inodes.stream()
            .map(entries::get)
            .filter(Objects::nonNull)
            .map(entry -> entry.content.reads())
            .toList());
  }

  /** Internal. See {@link FileReads#fetchableBytes}. */
  public int fetchableBytes(long inode) {
    Entry entry = entries.get(inode);
    return entry == null ? 0 : entry.content.reads().fetchableBytes();
  }

  private @Nullable FileWrites find(long inode) {
    Entry entry = entries.get(inode);
    return entry == null ? null : entry.content.file();
  }

  /** Internal. Whether the file has a descriptor. */
  public boolean isOpen(long inode) {
    Entry entry = entries.get(inode);
    return entry != null && entry.users > 0;
  }

  private final class PagesOfOpenFiles implements CacheDropper {
    @Override
    public void drop(long inode, WaitingRequests waiting, Runnable dropped) {
      if (engine.hooks.coherence().leavesPages(isOpen(inode))) {
        dropped.run();
      } else {
        dropper.drop(inode, waiting, dropped);
      }
    }

    @Override
    public void fetchStores(long inode, Consumer<Boolean> fetched) {
      dropper.fetchStores(inode, fetched);
    }

    @Override
    public void awaitWriteBacks(long inode, Consumer<Boolean> served) {
      dropper.awaitWriteBacks(inode, served);
    }
  }

  /** Reads objects of snapshots. */
  public ObjectReads objects() {
    return objects;
  }

  private InodeContent create(FileId file, boolean segment) {
    ObjectContent object =
        engine.open(file, segment ? CacheDropper.NONE : openFiles, quota, rides.base(file.inode()));
    if (segment) {
      object.file().lease().becomeSegment();
    } else {
      object.file().buffer().listen(() -> changeListener.accept(file.inode()));
    }
    return new InodeContent(object, segments, engine.hooks, () -> release(file.inode()));
  }

  /**
   * Segments are among the files, so their leases are recalled, reported and swept like all others.
   */
  private final class Segments implements Piece.Table {
    private volatile long reopenings;

    @Override
    public Piece open(Segment segment) {
      return ReplicationClient.this
          .open(new FileId(segment.getInode(), segment.getSet()), true)
          .object();
    }

    @Override
    public void close(Segment segment) {
      release(segment.getInode());
    }

    @Override
    public long reopenings() {
      return reopenings;
    }
  }

  private void release(long inode) {
    entries.computeIfPresent(
        inode,
        (i, entry) -> {
          if (entry.users == 1 && !entry.content.file().lease().isSegment()) {
            entry.content.file().pages().kept().onAllClosed();
            quota.onClosed(entry.content.file().buffer());
          }
          return new Entry(entry.content, entry.users - 1);
        });
  }

  /**
   * Returns {@code fromMaster} with the size and times that result from writes of this mount. Never
   * blocks.
   */
  public Attributes withHeldValues(Attributes fromMaster) {
    Entry entry = entries.get(fromMaster.getInode());
    return entry == null ? fromMaster : entry.content.withHeldValues(fromMaster);
  }

  /**
   * @deprecated See {@link FileContent#attributes}.
   */
  @Deprecated
  public Attributes overlay(Attributes fromMaster) {
    Entry entry = entries.get(fromMaster.getInode());
    return entry == null ? fromMaster : entry.content.attributes(fromMaster);
  }

  /** See {@link OwnershipEnds#fromNow}. The test also holds while a file has no owner. */
  public LongPredicate releasesFromNow() {
    LongPredicate changedHands = engine.writes.ownershipEnds().fromNow();
    return inode -> {
      FileWrites file = find(inode);
      return (file != null && file.owner().isVacant()) || changedHands.test(inode);
    };
  }

  /** Internal. Blocks while neither this mount nor the master knows the size of the file. */
  public void awaitOwner(long inode) throws Outcome {
    FileWrites file = find(inode);
    if (file != null) {
      file.owner().awaitOwner();
    }
  }

  /** Internal. Sends the buffered writes of a file if they may have filled holes, and waits. */
  public void countBlocks(long inode) throws Outcome {
    Entry entry = entries.get(inode);
    if (entry != null) {
      entry.content.countBlocks();
    }
  }

  /** Internal. Whether the file was opened to write since it last had no descriptor. */
  public boolean isOpenToWrite(long inode) {
    FileWrites file = find(inode);
    return file != null && file.pages().kept().isWritable();
  }

  /**
   * Internal, for the simulator's watcher, while the agent is idle. Reads within one page, and
   * changes nothing. Returns the number of bytes, or -1 if a read would need a message.
   */
  public int peek(long inode, long offset, ByteBuffer target) {
    Entry entry = entries.get(inode);
    return entry == null ? -1 : entry.content.pieces().peek(offset, target, this::readsOf);
  }

  /** Internal. Whether the lease of the file is suspended, though its eager lock holds it (P33). */
  public boolean isSuspended(long inode) {
    FileWrites file = find(inode);
    return file != null && file.lease().suspension().isSuspended();
  }

  private @Nullable FileReads readsOf(long inode) {
    Entry entry = entries.get(inode);
    return entry == null ? null : entry.content.reads();
  }

  /** Internal. As {@link FileWrites#isWriter}, for a file that need not be open. */
  public boolean isWriter(long inode) {
    Entry entry = entries.get(inode);
    return entry != null && entry.content.file().isWriter();
  }

  /** As {@link FileContent#mayHaveSetuid}, for a file that need not be open. */
  public boolean mayHaveSetuid(long inode) {
    Entry entry = entries.get(inode);
    return entry == null || entry.content.mayHaveSetuid();
  }

  /**
   * Sets attributes of a regular file, which need not be open. Blocks as {@link FileContent} does.
   */
  public Attributes setAttributes(Attributes file, SetAttributes request) throws Outcome {
    FileContent content = open(file);
    try {
      return content.setAttributes(request, content.newDescriptor(false));
    } finally {
      release(file.getInode());
    }
  }

  /** Internal. See {@link WrittenFiles#syncAll}. */
  public long syncAll() throws Outcome {
    return engine.writtenSoFar.syncAll();
  }

  /** By any thread. Whether any file has writes that not all members have received. */
  public boolean hasUnsentWrites() {
    return entries.values().stream().anyMatch(entry -> entry.content.hasUnsentWrites());
  }

  /** Internal. By any thread. Whether the master lacks a time that a program has set. */
  public boolean hasUnsentTimes() {
    return files().stream().anyMatch(file -> file.buffer().hasUntoldMtime());
  }

  /** Internal. By any thread. The same for all times that settling would not find again. */
  public boolean holdsTimes() {
    return entries.values().stream()
        .anyMatch(entry -> entry.content.file().buffer().timesNeedMaster());
  }

  /** Internal. What a call on the bytes of this file waits for, if the master answers. */
  public Awaited awaited(long inode) {
    FileWrites file = find(inode);
    boolean needsLease =
        file != null
            && file.lease().readable() == null
            && engine.transactions.config(file.lease().file().set()).isWritable();
    return needsLease ? Awaited.LEASE : Awaited.REPLICAS;
  }

  /** How often each phase was done since the start, by name. */
  public Map<String, Long> counters() {
    return session.counters().snapshot();
  }

  /**
   * By any thread. Lists each eager lock that is not idle, for people. {@code onDump} runs on the
   * agent.
   */
  public void dump(Consumer<DumpLocksReply.Builder> onDump) {
    session.run(
        () -> {
          DumpLocksReply.Builder dump = DumpLocksReply.newBuilder();
          entries.forEach(
              (inode, entry) -> {
                FileLease lease = entry.content.file().lease();
                EagerLockRow row = entry.users == 0 && lease.idle().isKept() ? null : lease.row();
                if (row != null) {
                  dump.addRows(row.toBuilder().setDescriptors(entry.users));
                }
              });
          onDump.accept(dump.putAllCounters(counters()));
        });
  }

  // ---- session

  /** Whether this mount may rely on the leases that it holds (P13). By any thread. */
  public boolean isLeaseValid() {
    return session.isLeaseValid();
  }

  /**
   * Dates changes by this clock instead of the agent's (P27). Call this before the first change.
   *
   * @param isCtimeReplaced whether the master will replace a ctime, even by an earlier one
   */
  public void useClusterClock(Clock clock, LongPredicate isCtimeReplaced) {
    session.useClusterClock(clock, isCtimeReplaced);
  }

  /** A new session has replaced one that ended. Files can be used again. */
  @Deprecated
  public void onSessionReopened(SessionReply opened) {
    onSessionReopened(opened, session.nowNs());
  }

  /** The same for a session that was opened at an earlier time. */
  public void onSessionReopened(SessionReply opened, long openedNs) {
    session.run(() -> changes.onReopened(opened, openedNs));
  }

  @Override
  public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
    changes.onRenewed(sentNs, lockdTerm, epochs);
  }

  @Override
  public void onSessionEnded(String reason) {
    changes.onEnded();
  }

  /** Internal. Call this before the first change. */
  public void useTenure(Tenure tenure) {
    session.useTenure(tenure);
  }

  /**
   * Internal. On the agent. The session has ended, and with it all leases, but an heir may follow
   * (P32). Next comes {@link #onSessionInherited}, or else {@link #onSessionEnded}.
   */
  public void onSessionExpired() {
    changes.onExpired();
  }

  /**
   * Internal. On the agent. An heir is open. It gets no lease before its file locks are decided.
   */
  public void onSessionInherited(SessionReply opened, long openedNs) {
    changes.onInherited(opened, openedNs);
  }

  /**
   * Internal. On the agent. The session goes on, but all work that was kept through the outage is
   * lost. This comes before the renewal or grant that would let that work go on.
   */
  public void onForfeited() {
    changes.onForfeited();
  }

  /** Internal. On the agent. An operator has cleared locks, which ends the suspended work. */
  public void onTenureEnded() {
    changes.onCleared();
  }

  @Override
  public void onLeaseBudget(int leases) {
    session.onLeaseBudget(Math.min(leases, IdleLease.keptMax(Runtime.getRuntime().maxMemory())));
  }

  @Override
  public void onGrowthTerms(GrowthTerms terms) {
    session.onGrowthTerms(terms);
  }

  @Override
  public void onPush(Push push) {
    session.run(
        () -> {
          switch (push.getBodyCase()) {
            case RECALL_LEASE -> pushes.onRecall(push.getRecallLease());
            case QUERY_LEASE -> pushes.onQuery(push.getQueryLease());
            case RELEASE_CLOSED -> pushes.onReleaseClosed(push.getReleaseClosed());
            case LEASE_CLEARED -> pushes.onCleared(push.getLeaseCleared());
            case QUOTA_ROOM -> quota.onRoom(push.getQuotaRoom());
            case SET_CONFIG -> engine.members.configs().learn(push.getSetConfig());
            case LOCK_SETTLED,
                LOCKS_LOST,
                RECALL_LOCKS,
                RECALL_NAMES,
                RECALL_DELEGATION,
                LEAD_ENDED,
                BODY_NOT_SET -> {}
          }
        });
  }

  /** By any thread. Whether the volume has a limit of bytes. */
  public boolean hasQuota() {
    return quota.isLimited();
  }

  private void onConfigChanged(long set) {
    SetConfig config = engine.members.configs().view(set).config();
    forEach(
        file -> {
          if (file.lease().file().set() == set) {
            file.onConfigChanged(config);
          }
        });
    engine.writtenSoFar.onConfigChanged(config);
    segments.reopenings = engine.members.configs().reopenings();
    sweepKeptLeases();
  }

  // ---- time

  private void tick() {
    if (closed) {
      return;
    }
    session.schedule(TICK_NS, this::tick);
    long nowNs = session.nowNs();
    long leftNs = session.leaseLeftNs();
    boolean stale = leftNs <= session.times().holderLifeNs() / 2;
    if (stale || nowNs - sweptNs >= SWEEP_NS) {
      sweptNs = nowNs;
      entries.values().forEach(entry -> sweep(entry, leftNs));
      sweepKeptLeases();
    }
    for (FileWrites file : List.copyOf(engine.busy)) {
      if (file.isBusy()) {
        file.onTick(nowNs);
      } else {
        engine.busy.remove(file);
      }
    }
    engine.writes.postOps().onTick(false);
  }

  private void sweep(Entry entry, long leftNs) {
    FileWrites file = entry.content.file();
    if (leftNs <= 0) {
      file.onExpired();
    } else if (leftNs <= session.times().holderLifeNs() / 2) {
      file.writeBack().flushAll();
    }
    if (entry.users == 0 && file.isIdle()) {
      forget(file.lease());
      if (find(file.buffer().inode()) != file) {
        engine.writtenSoFar.onForgotten(file);
      }
    }
  }

  private void sweepKeptLeases() {
    IdleLease.sweep(
        leases().stream().filter(lease -> lease.readable() != null).map(FileLease::idle).toList(),
        session.leaseBudget());
  }

  private void forget(FileLease lease) {
    entries.computeIfPresent(
        lease.file().inode(),
        (id, entry) -> {
          if (entry.users > 0 || !entry.content.file().piece().tryForget()) {
            return entry;
          }
          rides.onForgotten(id, lease.lastLease());
          return null;
        });
  }

  private List<FileLease> leases() {
    return entries.values().stream().map(entry -> entry.content.file().lease()).toList();
  }

  private void forEach(Consumer<FileWrites> action) {
    files().forEach(action);
  }

  private List<FileWrites> files() {
    return entries.values().stream().map(entry -> entry.content.file()).toList();
  }

  // ---- end

  /**
   * Internal. By a caller's thread. Hurries all post-ops and held times, and keeps the leases.
   * Returns whether no post-op is left, so that settling would change no file's times.
   */
  public boolean tryFinishCycles() {
    CompletableFuture<Boolean> idle = new CompletableFuture<>();
    session.run(
        () -> {
          engine.writes.postOps().onTick(true);
          if (engine.writes.postOps().isIdle()) {
            // A time that was set without a write has no post-op.
            files().stream()
                .filter(file -> file.buffer().timesNeedMaster() && !file.isUnleased())
                .forEach(file -> file.syncTimes(code -> {}));
          }
          idle.complete(
              engine.writes.postOps().isIdle()
                  && files().stream().noneMatch(file -> file.lease().hasOperations()));
        });
    return session.waits().await(idle, 10 * CLOSE_STEP_NS) && idle.join();
  }

  /** Writes back, clears dirty marks and releases leases, as far as possible within a deadline. */
  @Override
  public void close() {
    CompletableFuture<Void> done = new CompletableFuture<>();
    session.run(() -> closeStep(done));
    session.waits().await(done, CLOSE_NS);
    closed = true;
    done.complete(null);
    session.run(() -> forEach(file -> file.writeBack().drop()));
  }

  private void closeStep(CompletableFuture<Void> done) {
    if (done.isDone()) {
      return;
    }
    if (session.hasEnded()
        || (engine.writes.postOps().isIdle() && files().stream().allMatch(FileWrites::isIdle))) {
      done.complete(null);
      return;
    }
    leases().forEach(FileLease::letGo);
    engine.writes.postOps().onTick(true);
    session.schedule(CLOSE_STEP_NS, () -> closeStep(done));
  }
}
