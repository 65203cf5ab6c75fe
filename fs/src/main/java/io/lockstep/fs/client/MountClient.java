package io.lockstep.fs.client;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.Totals;
import io.lockstep.fs.behind.BehindRules;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog.InFlight;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.handover.Handover;
import io.lockstep.fs.handover.ShortcutNotes;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.snapshots.SnapshotChanges;
import io.lockstep.fs.vfs.Names;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.session.Awaited;
import io.lockstep.replication.session.ReclaimRight;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.LostFile;
import io.lockstep.wire.message.MountWait;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One mount without its kernel: builds files, file locks, names and vfs on a session, passes them
 * the session's events, and closes them. Confined to its maker until {@link #serve} returns. Any
 * thread may call it afterwards.
 */
public final class MountClient {
  private static final Logger LOG = LoggerFactory.getLogger(MountClient.class);
  private static final long NOTICED_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private final MasterSession session;
  private final SessionReply opened;
  private final MountRules rules;
  private final Times times;
  private final ReplicationClient files;
  private final FileLocks locks;
  private final @Nullable ChangeQueue queue;
  private final Names names;
  private volatile Vfs vfs;
  private volatile LostFiles lostFiles;
  private @Nullable Handover handover;

  /**
   * Takes over a session that has just been opened: its life counts from now (P13).
   *
   * @param behind null = the mount answers no change of names itself (P18)
   */
  public MountClient(
      MasterSession session,
      SessionReply opened,
      ReplicationOptions options,
      @Nullable BehindRules behind,
      MountRules rules) {
    this(session, opened, options, behind, rules, rules.times().operationNs());
  }

  /**
   * @param operationNs the time of an operation that has a deadline
   */
  public MountClient(
      MasterSession session,
      SessionReply opened,
      ReplicationOptions options,
      @Nullable BehindRules behind,
      MountRules rules,
      long operationNs) {
    this.times = rules.times().withOperationNs(operationNs);
    this.session = session;
    this.opened = opened;
    this.rules = rules;
    this.files =
        new ReplicationClient(
            rules.master(session, session.agent),
            session.peers,
            session.agent,
            times,
            options,
            opened,
            session.threads.waits(),
            rules.lockSeam());
    files.useClusterClock(session.clock, session.clock::isCtimeReplaced);
    files.useLevel(session::level);
    this.locks =
        new FileLocks(
            session,
            session.agent,
            times,
            rules.lockDelegation(),
            session::isHard,
            session::hasReclaimRight);
    files.useReclaimRight(new LockReclaimRight());
    this.queue = behind == null ? null : new ChangeQueue(session, session.agent, behind);
    this.names = rules.names(session.threads.clock(), this::tell, queue);
    files.attributesListener(names::touched);
  }

  private void tell(Request request) {
    session.call(request, Times.DEFAULT.memberCallNs(), (_, payload) -> payload.release());
  }

  /** The options for a mount of this directory. */
  public VfsOptions options(long root, boolean relatime) {
    return VfsOptions.of(opened.getVolume(), root)
        .withOperationNs(times.operationNs())
        .withAcls(opened.getAcls())
        .withRelatime(relatime);
  }

  /** Builds the vfs. From now on the parts get the events of the session. Call this once. */
  public Vfs serve(VfsOptions options) {
    buildVfs(options);
    session.serve(new Parts());
    return vfs;
  }

  /** The same for a mount that outlives its process (P17). */
  public Vfs serve(VfsOptions options, Handover kept) throws IOException {
    handover = kept;
    buildVfs(kept.options(options));
    kept.restore(
        vfs,
        locks,
        session.client(),
        () -> files.hasUnsentWrites() || vfs.hasWaitingRescues(),
        files::tryFinishCycles);
    limitShortcuts(kept.shortcuts());
    session.serve(new Parts());
    if (vfs.options().process() > 1) {
      // Programs wait until the inherited locks are reported, which follows a renewal.
      session.client().renewNow();
    }
    return vfs;
  }

  /** The same without handles, locks and requests to take over, as in the simulator. */
  public Vfs serve(VfsOptions options, ShortcutNotes notes) {
    buildVfs(options);
    limitShortcuts(notes);
    session.serve(new Parts());
    return vfs;
  }

  private void limitShortcuts(ShortcutNotes notes) {
    notes.serve(queue, this::holdsAny);
    names.allow(notes);
    locks.allow(notes);
  }

  private boolean holdsAny() {
    return (queue != null && !queue.isDrained()) || locks.hasDelegations() || files.holdsTimes();
  }

  private void buildVfs(VfsOptions options) {
    Contents contents = rules.contents(Contents.over(files));
    vfs = new Vfs(session, contents, locks, options, session.threads, names);
    if (queue != null) {
      queue.copies().rescueWith(copy -> vfs.rescue(copy, opened.getRoot()));
    }
    lostFiles = new LostFiles(session, files, options.root());
  }

  public ReplicationClient files() {
    return files;
  }

  /** Compares the snapshots of the volume. Call this after {@link #serve}. */
  public SnapshotChanges changes() {
    MasterCalls master = new MasterCalls(session, session.threads, times.operationNs(), null);
    return new SnapshotChanges(master, files.objects(), new ReadDigests(vfs));
  }

  /** What the calls of programs wait for, if any do. Never blocks. */
  public Optional<Waiting> waiting() {
    long nowNs = vfs.clock().nowNs();
    List<InFlight> calls =
        vfs.operations().waiting(nowNs).stream()
            .filter(call -> nowNs - call.startNs() >= NOTICED_NS)
            .toList();
    return calls.stream()
        .max(Comparator.comparingLong(call -> nowNs - call.startNs()))
        .map(oldest -> new Waiting(awaited(oldest), oldest.startNs(), calls.size()));
  }

  /** The same as a message. */
  public Optional<MountWait> describeWaiting() {
    return waiting().map(calls -> calls.message(vfs.clock().nowNs()));
  }

  /** The first files whose lost writes no fsync has reported. */
  public List<LostFile> describeLostFiles() {
    return lostFiles.describe();
  }

  private Awaited awaited(InFlight call) {
    return session.isSilent() || Set.of("master", "locks").contains(call.phase())
        ? Awaited.MASTER
        : files.awaited(call.inode());
  }

  public FileLocks locks() {
    return locks;
  }

  /** After an unmount, a hard mount waits here until all that it has accepted is sent or lost. */
  public void awaitSent() {
    while (session.isHard()
        && ((queue != null && queue.hasUnsent())
            || files.hasUnsentWrites()
            || (session.isSilent() && files.hasUnsentTimes()))) {
      session.threads.pause(POLL_NS);
    }
  }

  /**
   * Writes back, releases all leases and ends the session, each within a limited time.
   *
   * @param afterWriteBack gets whether changes that programs believe made may be lost
   */
  public void close(Consumer<Boolean> afterWriteBack) {
    try (session) {
      boolean unsent;
      try {
        if (vfs != null) {
          vfs.close();
        }
      } finally {
        unsent = (queue != null && queue.hasUnsent()) || files.hasUnsentWrites();
        unsent |= !files.tryClose();
      }
      afterWriteBack.accept(unsent || leavesUnreportedLoss());
    }
  }

  /** The records end with the mount, so its end is their last report (P45). */
  private boolean leavesUnreportedLoss() {
    if (vfs == null || vfs.hasRootReported(files.losses())) {
      return false;
    }
    return (queue != null && queue.leavesLoss()) || lostFiles.mayHaveNamed(session.threads.waits());
  }

  /** Lets the file locks decide about the bytes that are kept through an outage. Immutable. */
  private final class LockReclaimRight implements ReclaimRight {
    @Override
    public boolean keepsWork() {
      return session.hasReclaimRight();
    }

    @Override
    public void mayArriveLate(long acceptedNs, long endedInTerm, Consumer<Boolean> then) {
      locks.session().mayArriveLate(acceptedNs, endedInTerm, then);
    }

    @Override
    public void onWorkLost(long inode) {
      LOG.warn("the writes to inode {} that waited through an outage are dropped", inode);
      locks.session().onWorkLost(inode);
    }
  }

  /**
   * Names get each event first: they must be dropped before the files report to a new lockd that
   * this session has reported everything. Immutable.
   */
  private final class Parts implements MasterSession.User {
    @Override
    public void reportThrough(MasterClient client) {
      client.setOpenInodes(vfs::openInodes);
      client.setKeptInodes(vfs.files()::keptInodes);
      client.setPrograms(vfs.files()::programs);
      client.setFileCounts(vfs.operations().byFile());
      client.setWaiting(MountClient.this::describeWaiting);
      client.setLostFiles(MountClient.this::describeLostFiles);
      client.setActivity(() -> Optional.of(Totals.sum(vfs.operations().totals().values())));
    }

    @Override
    public Request number(MasterClient client, Request change) throws Outcome {
      return handover == null ? change : Handover.number(client, change);
    }

    @Override
    public boolean hasLostLocksSince(long sinceNs) {
      return locks.hasLostSince(sinceNs);
    }

    @Override
    public void onReopened(SessionReply reopened, long openedNs) {
      files.onSessionReopened(reopened, openedNs);
      locks.onSessionReopened(openedNs);
      if (handover != null) {
        handover.onSessionOpened(reopened.getOrigin());
      }
    }

    @Override
    public void onExpired(long expired) {
      rules.onSessionEnded("it has expired");
      names.onSessionExpired();
      files.onSessionExpired();
      locks.session().onExpired(expired);
    }

    @Override
    public void onInherited(SessionReply reclaimer, long openedNs, Consumer<Boolean> verdict) {
      files.onSessionInherited(reclaimer, openedNs);
      locks
          .session()
          .onInherited(queue == null ? OptionalLong.empty() : queue.oldestChangeNs(), verdict);
    }

    @Override
    public void onResumed(SessionReply reclaimer, boolean keepsWork) {
      if (!keepsWork) {
        files.onForfeited();
      }
      if (queue != null) {
        queue.onInherited(keepsWork);
      }
      if (handover != null) {
        handover.onSessionOpened(reclaimer.getOrigin());
      }
    }

    @Override
    public void onReclaimRightEnded() {
      files.onReclaimRightEnded();
      locks.session().onReclaimRightEnded();
    }

    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
      // No name is cached before the first renewal.
      if (handover == null || !handover.isRepeatingChanges()) {
        names.onRenewed(sentNs, lockdTerm, epochs);
      }
      files.onRenewed(sentNs, lockdTerm, epochs);
      locks.onRenewed(sentNs, lockdTerm, epochs);
      lostFiles.maybeLook();
    }

    @Override
    public void onLeaseBudget(int leases) {
      files.onLeaseBudget(leases);
    }

    @Override
    public void onGrowthTerms(GrowthTerms terms) {
      files.onGrowthTerms(terms);
    }

    @Override
    public void onPush(Push push) {
      names.onPush(push);
      files.onPush(push);
      locks.onPush(push);
    }

    @Override
    public void onSessionEnded(String reason) {
      rules.onSessionEnded(reason);
      names.onSessionEnded(reason);
      files.onSessionEnded(reason);
      locks.onSessionEnded(reason);
    }
  }
}
