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
import io.lockstep.replication.losses.LostWrites;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.pages.CacheDropper;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.replication.reads.ObjectReads;
import io.lockstep.replication.reads.WholeFiles;
import io.lockstep.replication.session.Awaited;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.ReclaimRight;
import io.lockstep.replication.session.ReplicationOptions;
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
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import io.lockstep.wire.posix.AccountIds;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the files of one mount: leases, write-back, transactions to the members,
 * post-ops.
 *
 * <p>The clock of leases (P13): all leases live until {@code sent + holderLife} of the last renewal
 * that was answered. If half of that time passes without another renewal, everything buffered is
 * sent. At the end the leases are lost, the rest is dropped, and descriptors get EIO. A hard mount
 * only suspends them (P33).
 *
 * <p>Guarded by its agent, and by its {@link FileTable}.
 */
public final class ReplicationClient implements SessionEvents, AutoCloseable {
  private final MountSession session;
  private final Engine engine;
  private final QuotaBudgets quota;
  private final ObjectReads objects;
  private final WholeFiles wholeFiles;
  private final LeasePushes pushes;
  private final SessionChanges changes;
  private final FileTable table;
  private final OpenContents opened;
  private final Housekeeping housekeeping;
  private final ImplicitSyncs implicitSyncs;
  private volatile LongConsumer attributesListener = _ -> {};

  private final PiggybackedLeases rides = new PiggybackedLeases();

  /**
   * @param master the connection to the master and lockd; it numbers mutations and repeats requests
   * @param agent for this client alone
   * @param waits how callers' threads wait; tests on virtual time bring their own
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
    this.quota = new QuotaBudgets(this::files, engine.writes);
    this.table = new FileTable(engine, quota, rides);
    this.opened = new OpenContents(table, waits, lockSeam.activeFilesMax());
    this.housekeeping = new Housekeeping(engine, table, opened);
    this.implicitSyncs = new ImplicitSyncs(engine, table, opened);
    this.objects = new ObjectReads(this.session, engine.members);
    this.pushes = new LeasePushes(this.session, rides, table::find, table::isOpen);
    this.wholeFiles = new WholeFiles(this.session, engine.members, lockSeam.coherence());
    this.changes = new SessionChanges(engine, rides, this::files);
    this.session.onOpened();
    changes.learnSets(session);
    this.session.run(housekeeping::tick);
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
   * Sets the listener for changes of what {@link #withHeldValues} adds. It runs on any thread,
   * before the call that has made the change returns.
   */
  public void changeListener(LongConsumer listener) {
    table.changeListener(listener);
  }

  /** Sets what drops the kernel's pages before a lease is released. Set before the first open. */
  public void cacheDropper(CacheDropper newDropper) {
    table.cacheDropper(newDropper);
  }

  /**
   * Opens a file. As long as a file is open, each call returns the same object for it. Each open is
   * ended by one {@link FileContent#close}.
   */
  public FileContent open(Attributes attributes) {
    OpenContent content = opened.open(attributes);
    content.leave();
    return content;
  }

  /** Call this before an open. Blocks for a moment if too many files are active. */
  public void awaitRoom() {
    opened.awaitRoom();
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
    return table.proposeIfUnknown(inode, mode);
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
    OpenContent content = opened.open(attributes);
    FileWrites file = table.find(attributes.getInode());
    session.run(() -> onRidden(file.lease(), proposal, grant));
    content.leave();
    return content;
  }

  /** Lets a file be opened and written before the master knows of it. Ends its proposal. */
  public void onCreated(NewFile created) {
    long inode = created.attributes().getInode();
    // The number was reserved earlier, so a joined record may cover it.
    session.lostWrites().end(inode);
    rides.onCreated(created.proposal(), inode);
    OpenContent content = opened.open(created.attributes());
    FileWrites file = table.find(inode);
    file.onCreated(created);
    content.leave();
    opened.close(inode);
    CompletableFuture<?> _ =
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
    wholeFiles.fetch(inodes.stream().map(this::readsOf).filter(Objects::nonNull).toList());
  }

  /** See {@link FileReads#fetchableBytes}. */
  public int fetchableBytes(long inode) {
    InodeContent content = table.content(inode);
    return content == null ? 0 : content.reads().fetchableBytes();
  }

  /** Whether the file has a descriptor. */
  public boolean isOpen(long inode) {
    return opened.find(inode) != null;
  }

  /** Whether the file is open, or the mount still has a lease or work for it. */
  public boolean hasState(long inode) {
    return isActive(inode) || isOpen(inode);
  }

  /** False for a file that rests, or is forgotten. */
  boolean isActive(long inode) {
    return table.find(inode) != null;
  }

  /** False if no descriptor of the file has to do with lost writes. */
  public boolean hasHadLoss(long inode) {
    OpenContent content = opened.find(inode);
    return content != null && content.hasHadLoss();
  }

  public LostWrites lostWrites() {
    return session.lostWrites();
  }

  public ImplicitSyncs implicitSyncs() {
    return implicitSyncs;
  }

  /** Reads objects of snapshots. */
  public ObjectReads objects() {
    return objects;
  }

  /**
   * Returns {@code fromMaster} with the size and times that result from writes of this mount. Never
   * blocks.
   */
  public Attributes withHeldValues(Attributes fromMaster) {
    InodeContent content = table.content(fromMaster.getInode());
    return content == null ? fromMaster : content.withHeldValues(fromMaster);
  }

  /** See {@link OwnershipEnds#fromNow}. The test also holds while a file has no owner. */
  public LongPredicate releasesFromNow() {
    LongPredicate changedHands = engine.writes.ownershipEnds().fromNow();
    return inode -> {
      FileWrites file = table.find(inode);
      return (file != null && file.owner().isVacant()) || changedHands.test(inode);
    };
  }

  /** See {@link io.lockstep.replication.writes.SizeOwner#leavesTimesTo}. */
  public boolean leavesTimesTo(Attributes answer) {
    FileWrites file = table.find(answer.getInode());
    return file == null || file.owner().leavesTimesTo(answer);
  }

  /** Blocks while neither this mount nor the master knows the size of the file. */
  public void awaitOwner(long inode) throws Outcome {
    FileWrites file = table.find(inode);
    if (file != null) {
      file.owner().awaitOwner();
    }
  }

  /** Sends the buffered writes of a file if they may have filled holes, and waits. */
  public void countBlocks(long inode) throws Outcome {
    InodeContent content = table.content(inode);
    if (content != null) {
      content.countBlocks();
    }
  }

  /** Whether the file was opened to write since it last had no descriptor. */
  public boolean isOpenToWrite(long inode) {
    OpenContent content = opened.find(inode);
    return content != null && content.isOpenToWrite();
  }

  /**
   * For the simulator's watcher, while the agent is idle. Reads within one page, and changes
   * nothing. Returns the number of bytes, or -1 if a read would need a message.
   */
  public int peek(long inode, long offset, ByteBuffer target) {
    InodeContent content = table.content(inode);
    return content == null ? -1 : content.pieces().peek(offset, target, this::readsOf);
  }

  /** Whether the lease of the file is suspended, though its eager lock holds it (P33). */
  public boolean isSuspended(long inode) {
    FileWrites file = table.find(inode);
    return file != null && file.lease().suspension().isSuspended();
  }

  private @Nullable FileReads readsOf(long inode) {
    InodeContent content = table.content(inode);
    return content == null ? null : content.reads();
  }

  /** As {@link FileWrites#isWriter}, for a file that need not be open. */
  public boolean isWriter(long inode) {
    InodeContent content = table.content(inode);
    return content != null && content.file().isWriter();
  }

  /** As {@link FileContent#mayHaveSetuid}, for a file that need not be open. */
  public boolean mayHaveSetuid(long inode) {
    InodeContent content = table.content(inode);
    return content == null || content.mayHaveSetuid();
  }

  /** See {@link WrittenFiles#syncAll}. */
  public long syncAll() throws Outcome {
    return engine.writtenSoFar.syncAll();
  }

  /** A number that rises with each loss. */
  public long losses() {
    return engine.writtenSoFar.losses();
  }

  /** By any thread. Whether any file has writes that not all members have received. */
  public boolean hasUnsentWrites() {
    return table.contents().anyMatch(InodeContent::hasUnsentWrites);
  }

  /** By any thread. Whether the master lacks a time that a program has set. */
  public boolean hasUnsentTimes() {
    return files().stream().anyMatch(file -> file.buffer().hasUntoldMtime());
  }

  /** By any thread. The same for all times that settling would not find again. */
  public boolean holdsTimes() {
    return table.contents().anyMatch(content -> content.file().buffer().timesNeedMaster());
  }

  /** What a call on the bytes of this file waits for, if the master answers. */
  public Awaited awaited(long inode) {
    FileWrites file = table.find(inode);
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
    session.run(() -> {
      DumpLocksReply.Builder dump =
          DumpLocksReply.newBuilder().addAllRows(table.rows(opened::descriptors));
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

  /** Sets who knows the feature level of the cluster (P19). */
  public void useLevel(IntSupplier level) {
    session.useLevel(level);
  }

  /** A new session, opened at this time, has replaced one that ended. Files can be used again. */
  public void onSessionReopened(SessionReply opened, long openedNs) {
    session.run(() -> changes.onReopened(opened, openedNs));
  }

  @Override
  public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
    quota.onRenewed();
    changes.onRenewed(sentNs, lockdTerm, epochs);
  }

  @Override
  public void onSessionEnded(String reason) {
    changes.onEnded();
  }

  /** Call this before the first change. */
  public void useReclaimRight(ReclaimRight reclaimRight) {
    session.useReclaimRight(reclaimRight);
  }

  /**
   * On the agent. The session has ended, and with it all leases, but a reclaiming session may
   * follow (P32). Next comes {@link #onSessionInherited}, or else {@link #onSessionEnded}.
   */
  public void onSessionExpired() {
    changes.onExpired();
  }

  /**
   * On the agent. A reclaiming session is open. It gets no lease before its file locks are decided.
   */
  public void onSessionInherited(SessionReply opened, long openedNs) {
    changes.onInherited(opened, openedNs);
  }

  /**
   * On the agent. The session goes on, but all work that was kept through the outage is lost. This
   * comes before the renewal or grant that would let that work go on.
   */
  public void onForfeited() {
    changes.onForfeited();
  }

  /** On the agent. An operator has cleared locks, which ends the suspended work. */
  public void onReclaimRightEnded() {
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
    session.run(() -> {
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
            BUSY,
            BODY_NOT_SET -> {}
      }
    });
  }

  /** By any thread. Whether the volume has a limit of bytes, or limits for accounts. */
  public boolean hasQuota() {
    return quota.volume().isLimited() || quota.hasAccounts();
  }

  /** By any thread. This mount has removed a name of the file. */
  public void onUnlinked(long inode) {
    FileWrites file = table.isOpen(inode) ? table.find(inode) : null;
    if (file != null) {
      quota.volume().onClosed(file.buffer());
    }
  }

  /** By any thread. Whether users, groups or directories have limits (P50). */
  public boolean hasAccounts() {
    return quota.hasAccounts();
  }

  /** By any thread. Whether these accounts are far from their limits of files. */
  public boolean tryCreateBehind(AccountIds ids) {
    return quota.tryCreateBehind(ids);
  }

  /** By any thread. Charges writes to the accounts that these attributes name. */
  public boolean tryMoveAccounts(Attributes now) {
    FileWrites file = table.find(now.getInode());
    return file != null && file.accounts().take(now);
  }

  private void onConfigChanged(long set) {
    SetConfig config = engine.members.configs().view(set).config();
    files()
        .forEach(file -> {
          if (file.lease().file().set() == set) {
            file.onConfigChanged(config);
          }
        });
    table.onReopenings(engine.members.configs().reopenings());
    housekeeping.sweepKeptLeases();
  }

  /** The table does not exist yet when the quota is made. */
  private List<FileWrites> files() {
    return table.files();
  }

  // ---- end

  /**
   * By a caller's thread. Hurries all post-ops and held times, and keeps the leases. Returns
   * whether no post-op is left, so that settling would change no file's times.
   */
  public boolean tryFinishCycles() {
    return housekeeping.tryFinishCycles();
  }

  /** Writes back, clears dirty marks and releases leases, as far as possible within a deadline. */
  @Override
  public void close() {
    tryClose();
  }

  /** The same. Returns false if the members have not synced all writes in time. */
  public boolean tryClose() {
    return housekeeping.close();
  }
}
