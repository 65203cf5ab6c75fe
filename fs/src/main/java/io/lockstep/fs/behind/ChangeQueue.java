package io.lockstep.fs.behind;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.ApplyChangesReply;
import io.lockstep.wire.message.DelegateReply;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the changes that this mount has answered itself to the master, in order, and gives
 * delegations back behind them (P18).
 *
 * <p>One {@link Batch} is under way at a time. It is repeated under the same sequence until it is
 * answered or the session has ended (P11). If it is lost, so are all behind it: what survives is a
 * prefix. A batch waits a moment for more changes, unless a caller waits for it.
 *
 * <p>A caller reads the cache of names, and then adds its change. It takes a {@link #ticket} first,
 * and the change is accepted only if nothing has happened since that could outdate what it read.
 *
 * <p>Guarded by its own lock. Batches are sent and ended on the agent, like the events of the
 * session, so none goes out under a later session, unless that is a reclaiming session (P32).
 */
public final class ChangeQueue {
  private static final Logger LOG = LoggerFactory.getLogger(ChangeQueue.class);
  private static final long GATHER_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long AGE_MAX_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long KEEP_FILES_NS = TimeUnit.SECONDS.toNanos(2);
  private static final int BATCHES_MAX = 16;
  private static final int LOGGED_MAX = 20;

  /** A batch is never given up, because later changes rely on it. Callers have their deadlines. */
  private static final long FOR_EVER_NS = TimeUnit.DAYS.toNanos(36_500);

  /** Keeps the cache of names right. Called on the agent. */
  public interface Listener {
    /** lockd did not grant this lease on a new directory. */
    void onNotLeased(long directory, long lease);

    /** Changes that the cache shows are lost. */
    void onLost();
  }

  /**
   * A change that the queue has accepted.
   *
   * @param inode the number of what it creates
   * @param set the replica set of a new file
   * @param answer to its batch; null if the change is lost
   * @param leased the caller completes it when a new regular file has its lease, or never will
   */
  public record Queued(
      long inode,
      long set,
      CompletableFuture<@Nullable ApplyChangesReply> answer,
      CompletableFuture<Void> leased) {}

  private final Peer master;
  private final Agent agent;
  private final BehindRules rules;
  private final ClosedFiles closed = new ClosedFiles();
  private final ClosedCopies copies = new ClosedCopies();
  private final UnreportedLosses losses;
  private final Object lock = new Object();
  private volatile Listener listener;
  private volatile long keepsFilesUntilNs;

  @GuardedBy("lock")
  private final HeldDelegations delegations = new HeldDelegations();

  @GuardedBy("lock")
  private final RecentSyncs syncs;

  @GuardedBy("lock")
  private final ArrayDeque<Batch> waiting = new ArrayDeque<>();

  /** What the batches give back, so that a repeated recall adds nothing. */
  @GuardedBy("lock")
  private final Set<Delegation> givingBack = new HashSet<>();

  @GuardedBy("lock")
  private @Nullable Batch sent;

  /** Completed when all changes so far are done or lost. */
  @GuardedBy("lock")
  private CompletableFuture<Boolean> last = CompletableFuture.completedFuture(true);

  @GuardedBy("lock")
  private long ticket;

  /** Whether a caller or the master waits for the waiting batches. */
  @GuardedBy("lock")
  private boolean urgent;

  @GuardedBy("lock")
  private boolean ticking;

  /** How many changes it has accepted. */
  @GuardedBy("lock")
  private long accepted;

  /** Whether the session is a reclaiming session. Confined to the agent. */
  private boolean reclaimer;

  /**
   * @param master numbers and repeats requests
   * @param agent the one on which the events of the session run
   */
  public ChangeQueue(Peer master, Agent agent, BehindRules rules) {
    this.master = master;
    this.agent = agent;
    this.rules = rules;
    this.syncs = new RecentSyncs(rules);
    this.losses = new UnreportedLosses(rules);
    this.keepsFilesUntilNs = agent.clock().nowNs();
  }

  /** Called once, before the first change. */
  public void listen(Listener cache) {
    listener = cache;
  }

  public ClosedFiles closedFiles() {
    return closed;
  }

  public ClosedCopies copies() {
    return copies;
  }

  public UnreportedLosses losses() {
    return losses;
  }

  /** For {@code lock dump}, by name. */
  public Map<String, Long> counters() {
    synchronized (lock) {
      return Map.of(
          "changes_behind",
          accepted,
          "batches_waiting",
          waiting.size() + (sent == null ? 0L : 1L),
          "delegations_held",
          (long) delegations.count());
    }
  }

  private long nowNs() {
    return agent.clock().nowNs();
  }

  // ---- delegations

  /**
   * A program wants to make a change, which may be one of many. Returns false if the change may be
   * a commit, which has to go to the master.
   *
   * @param inode that is changed or removed; 0 = a new or an unknown one
   */
  public boolean tryBegin(long inode) {
    synchronized (lock) {
      delegations.onChange(nowNs());
      return !syncs.onChange(inode);
    }
  }

  /** A program has synced a file or a directory. */
  public void onSynced(long inode) {
    synchronized (lock) {
      syncs.onSynced(inode);
    }
  }

  /**
   * The id with which to ask for the delegation of a directory. 0 if that is needless or in vain.
   *
   * @param creates whether an inode number is needed, too
   */
  public long tryAsk(long directory, boolean creates) {
    synchronized (lock) {
      boolean held = delegations.holds(directory) && (!creates || delegations.mayCreate());
      return held ? 0 : delegations.tryAsk(directory, nowNs());
    }
  }

  public boolean holds(long directory) {
    synchronized (lock) {
      return delegations.holds(directory);
    }
  }

  /** The directory in which programs have just changed or removed something; 0 = none. */
  public long lastChanged() {
    synchronized (lock) {
      return delegations.lastChanged();
    }
  }

  public void onRefused(long directory) {
    synchronized (lock) {
      delegations.onRefused(directory, nowNs());
    }
  }

  /** The master has granted a delegation, and the cache has all changes before it. */
  public void onGranted(Delegation granted, DelegateReply reply) {
    boolean taken;
    boolean tick;
    synchronized (lock) {
      ticket++;
      taken = delegations.tryTake(granted, reply, nowNs(), rules);
      tick = !ticking;
      ticking = true;
    }
    if (tick) {
      agent.schedule(TICK_NS, this::tick);
    }
    if (!taken) {
      giveBack(granted);
    }
  }

  /**
   * Makes no further change under this delegation or any other, and sends them back behind the
   * earlier changes.
   *
   * @param delegation the default instance stands for all
   */
  public void giveBack(Delegation delegation) {
    synchronized (lock) {
      addGiveBack(delegation);
      delegations.all(nowNs()).forEach(this::addGiveBack);
      urgent = true;
    }
    agent.deliver(this::maybeSend);
  }

  @GuardedBy("lock")
  private void addGiveBack(Delegation delegation) {
    Delegation given = delegations.giveUp(delegation);
    if (givingBack.add(given)) {
      // Others must find a new file leased, or they would read it without its buffered bytes.
      boolean own =
          !waiting.isEmpty() && !waiting.getLast().leases.isEmpty() && rules.givesBackAfterLeases();
      open(own).add(ApplyChanges.Change.newBuilder().setGiveBack(given).build());
    }
  }

  private void tick() {
    boolean again;
    synchronized (lock) {
      List<Delegation> surplus = delegations.surplus(nowNs());
      surplus.forEach(this::addGiveBack);
      urgent |= !surplus.isEmpty();
      ticking = delegations.count() > 0;
      again = ticking;
    }
    if (again) {
      agent.schedule(TICK_NS, this::tick);
    }
    maybeSend();
  }

  // ---- changes

  /** To be taken before the cache is read for {@link #tryAdd}. */
  public long ticket() {
    synchronized (lock) {
      return ticket;
    }
  }

  /**
   * Accepts a change if this mount holds its directories and the master keeps up. Otherwise returns
   * null, and the change has to go the usual way.
   *
   * @param alone whether no other change of its inodes is under way
   * @param directories its own, then the one that it removes, or those with other names of its file
   */
  public @Nullable Queued tryAdd(
      long taken, boolean alone, List<Long> directories, ApplyChanges.Change.Builder change) {
    Batch batch;
    Queued queued;
    boolean first;
    synchronized (lock) {
      boolean sure = (taken == ticket && alone) || rules.answersBesideARequest();
      if (!sure || !mayAdd(directories, change.hasCreateInode())) {
        return null;
      }
      batch = open(false);
      first = batch.directories.isEmpty();
      queued = add(batch, directories, change);
    }
    if (first) {
      agent.schedule(GATHER_NS, this::maybeSend);
    }
    return queued;
  }

  @GuardedBy("lock")
  private boolean mayAdd(List<Long> directories, boolean creates) {
    Batch oldest = sent == null ? waiting.peek() : sent;
    for (long directory : rules.holdsWhatItRemoves() ? directories : directories.subList(0, 1)) {
      if (!delegations.holds(directory)) {
        return false;
      }
    }
    return (!creates || delegations.mayCreate())
        && waiting.size() < BATCHES_MAX
        && (oldest == null || nowNs() - oldest.openedNs < AGE_MAX_NS);
  }

  @GuardedBy("lock")
  private Queued add(Batch batch, List<Long> directories, ApplyChanges.Change.Builder change) {
    CompletableFuture<Void> leased = new CompletableFuture<>();
    for (long directory : directories) {
      if (delegations.holds(directory)) {
        delegations.onUsed(directory, nowNs());
      }
    }
    if (change.hasCreateInode()) {
      change.setInode(delegations.takeInode());
    } else {
      delegations.onChangedIn(directories.getFirst());
    }
    if (change.getCreateInode().getType() == FileType.REGULAR) {
      change.setSet(delegations.currentSet());
      batch.leases.add(leased);
    } else if (change.getCreateInode().getType() == FileType.DIRECTORY) {
      change.setDelegation(delegations.onMade(change.getInode(), nowNs()));
      batch.directories.add(change.getInode());
    } else if (change.getRemoveEntry().getDirectory()) {
      delegations.onRemoved(directories.get(1));
    }
    batch.add(change.build());
    batch.directories.addAll(directories);
    last = batch.done;
    accepted++;
    return new Queued(change.getInode(), delegations.set(), batch.answerToLast(), leased);
  }

  /** The batch that takes the next change. */
  @GuardedBy("lock")
  private Batch open(boolean fresh) {
    if (fresh || waiting.isEmpty() || waiting.getLast().isFull()) {
      waiting.add(new Batch(nowNs()));
    }
    return waiting.getLast();
  }

  /** Sends all changes so far without delay. */
  public void hurry() {
    boolean send;
    synchronized (lock) {
      send = !urgent && !waiting.isEmpty();
      urgent |= send;
    }
    if (send) {
      agent.deliver(this::maybeSend);
    }
  }

  /**
   * Called before a request to the master, which must not overtake the changes so far. The result
   * is true when they are done, and false if some are lost meanwhile.
   *
   * @param mutation whether the request is a change, which a caller with an earlier ticket has not
   *     seen
   */
  public CompletableFuture<Boolean> beforeRequest(boolean mutation) {
    CompletableFuture<Boolean> done;
    synchronized (lock) {
      ticket += mutation ? 1 : 0;
      done = last;
    }
    if (done.isDone() || !rules.requestsWait()) {
      return CompletableFuture.completedFuture(true);
    }
    hurry();
    return done;
  }

  /**
   * Fails a removal just after a late creation was dropped (P32). That may have been the copy of
   * this file, and the program has waited through the outage in the lookup before its call.
   */
  public void checkMayRemove() throws Outcome {
    if (keepsFilesUntilNs - nowNs() > 0) {
      throw new Outcome(ErrorCode.IO_ERROR, "a new file was dropped a moment ago");
    }
  }

  /** What the master may not have executed yet. */
  public Backlog backlog() {
    synchronized (lock) {
      return last.isDone() ? Backlog.NONE : new Backlog(batches(), rules);
    }
  }

  /** Those that the batches which are not done give this inode. */
  public QueuedXattrs xattrsOf(long inode) {
    QueuedXattrs xattrs = QueuedXattrs.NONE;
    synchronized (lock) {
      for (Batch batch : batches()) {
        for (ApplyChanges.Change change : batch.changesOf(inode)) {
          xattrs = xattrs.after(change);
        }
      }
    }
    return xattrs;
  }

  @GuardedBy("lock")
  private List<Batch> batches() {
    return Stream.concat(Stream.ofNullable(sent), waiting.stream()).toList();
  }

  // ---- sending, on the agent

  private void maybeSend() {
    Batch batch;
    synchronized (lock) {
      batch = waiting.peek();
      if (sent != null || batch == null || !(urgent || nowNs() - batch.openedNs >= GATHER_NS / 2)) {
        return;
      }
      sent = waiting.remove();
      urgent &= !waiting.isEmpty();
    }
    master.call(
        batch.request(),
        FOR_EVER_NS,
        (reply, payload) -> {
          payload.release();
          agent.deliver(() -> onAnswered(batch, reply));
        });
  }

  private void onAnswered(Batch batch, Reply reply) {
    if (batch.done.isDone()) {
      return;
    }
    if (Replies.code(reply) == ErrorCode.SESSION_ENDED) {
      onSessionEnded();
      return;
    }
    if (!Replies.isOk(reply)) {
      LOG.error(
          "the master has refused changes that this mount has answered: {} {}",
          Replies.code(reply),
          reply.getMessage());
      if (lose()) {
        giveBack(Delegation.getDefaultInstance());
      }
      if (reclaimer && !batch.directories.isEmpty()) {
        endLateChanges();
      }
      return;
    }
    ApplyChangesReply applied = reply.getApplyChanges();
    if (applied.getSkippedCount() > 0) {
      batch.onSkipped(applied, losses);
      if (batch.hasDroppedCreation()) {
        keepsFilesUntilNs = nowNs() + KEEP_FILES_NS;
      }
      listener.onLost();
    }
    for (ApplyChanges.Change change : batch.changes) {
      if (change.getCreateInode().getType() == FileType.DIRECTORY
          && !applied.getLeasedDirectoriesList().contains(change.getInode())) {
        listener.onNotLeased(change.getInode(), change.getLease());
      }
    }
    batch.answer.complete(applied);
    CompletableFuture<?> _ =
        CompletableFuture.allOf(batch.leases.toArray(CompletableFuture<?>[]::new))
            .thenRun(() -> agent.deliver(() -> onDone(batch, applied)));
  }

  private void onDone(Batch batch, ApplyChangesReply applied) {
    if (batch.done.isDone()) {
      return;
    }
    synchronized (lock) {
      sent = null;
      for (ApplyChanges.Change change : batch.changes) {
        givingBack.remove(change.getGiveBack());
      }
      delegations.onCurrentSet(applied.getCurrentSet());
      if (applied.getGiveAllBack() && delegations.count() > 0) {
        addGiveBack(Delegation.getDefaultInstance());
        urgent = true;
      }
    }
    batch.done.complete(true);
    maybeSend();
  }

  // ---- a reclaiming session (P32), on the agent

  /**
   * The batches wait for a reclaiming session. No change joins them: its directory may be taken.
   */
  public void onSessionExpired() {
    synchronized (lock) {
      delegations.giveUp(Delegation.getDefaultInstance());
      delegations.forgetInodes();
    }
  }

  /** When the oldest change was accepted that the master may lack. */
  public OptionalLong oldestChangeNs() {
    synchronized (lock) {
      return batches().stream()
          .filter(batch -> !batch.directories.isEmpty())
          .mapToLong(batch -> batch.openedNs)
          .findFirst();
    }
  }

  /** The reclaiming session sends the batches, or else they are lost. */
  public void onInherited(boolean keepsChanges) {
    reclaimer = true;
    if (!keepsChanges) {
      lose();
    }
    endLateChanges();
  }

  /** In a batch of its own, so that the new files have their leases before (P18). */
  private void endLateChanges() {
    synchronized (lock) {
      open(true).add(ApplyChanges.Change.newBuilder().setCaughtUp(true).build());
      urgent = true;
    }
    agent.deliver(this::maybeSend);
  }

  // ---- losses

  /** On the agent. The master executes none of the waiting changes any more (P5). */
  public void onSessionEnded() {
    reclaimer = false;
    lose();
  }

  /** Drops all batches and delegations. Returns whether changes were among them. */
  private boolean lose() {
    List<Batch> batches;
    synchronized (lock) {
      batches = batches();
      sent = null;
      waiting.clear();
      givingBack.clear();
      urgent = false;
      delegations.giveUp(Delegation.getDefaultInstance());
      delegations.forgetInodes();
    }
    List<Long> inodes = batches.stream().flatMap(Batch::concerned).distinct().toList();
    inodes.forEach(losses::add);
    if (!inodes.isEmpty()) {
      LOG.warn(
          "the last changes of {} directories and files may be lost, first the inodes {}",
          inodes.size(),
          inodes.stream().limit(LOGGED_MAX).toList());
      listener.onLost();
    }
    for (Batch batch : batches) {
      batch.answer.complete(null);
      batch.done.complete(false);
    }
    return !inodes.isEmpty();
  }

  /** Whether all changes and closed files are sent or lost. Hurries nothing. */
  public boolean isDrained() {
    CompletableFuture<Boolean> changes;
    synchronized (lock) {
      changes = last;
    }
    return changes.isDone() && allStored().isDone();
  }

  /** Whether unmounting now leaves an unreported loss, unsent changes, or unsent closed files. */
  public boolean leavesLoss() {
    return losses.isAnyUnheard() || hasUnsent();
  }

  /** Whether changes, or the bytes of closed files, are unsent. Hurries them. */
  public boolean hasUnsent() {
    return !beforeRequest(false).isDone() || !allStored().isDone();
  }

  /** Completed when all files that were closed so far are received, rescued or lost for good. */
  public CompletableFuture<Void> allStored() {
    return closed.allSent().thenCompose(_ -> copies.allRescued());
  }
}
