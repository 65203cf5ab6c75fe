package io.lockstep.replication.leases;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.Kind;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.LockView;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.eagerlock.State;
import io.lockstep.replication.eagerlock.TimerKind;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.ReadRunner;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.ReclaimLeases;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The lease of one file: its eager lock, and the operations that run under it or wait for it.
 * Executes the effects of the lock. Events that they cause are queued, and handled one after the
 * other.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class FileLease implements LeaseChannel.Holder {

  /** A lease that is held and is not being released. */
  public record ReadGrant(long lease, long epoch) {}

  private final MountSession session;
  private final LeaseChannel lockd;
  private final EagerLockHooks hooks;
  private final FileId file;
  private final KernelPages pages;
  private final EagerLock lock;
  private final IdleLease idle;
  private final ReadModifyWriteDetector turns;
  private final BusyLease busy;
  private final Demand demand = new Demand();
  private final LeaseOperations ops;
  private final ArrayDeque<Supplier<List<LockEffect>>> events = new ArrayDeque<>(0);
  private final LeaseOutages outages;
  private final SuspendableLease suspension;

  private LeaseUser user;
  private boolean segment;

  private boolean executing;
  private Agent.Timer timer;
  private long grantedEpoch;

  /** An exclusive lease whose release still waits for the kernel or the master; 0 = none. */
  private long unreleased;

  /** The lease under which a read on a caller's thread may begin, and must end; null = none. */
  private volatile @Nullable ReadGrant readable;

  /** Runs when {@link #readable} ends. */
  private final AtomicReference<@Nullable Runnable> atEnd = new AtomicReference<>();

  private final List<Runnable> afterRelease = new ArrayList<>();

  /** The lease that those wait for. The release of an earlier one may be answered meanwhile. */
  private long awaitedRelease;

  /** Carries out a recall that has overtaken its grant; null = none. */
  private @Nullable Runnable earlyRecall;

  /** The last lease under which a change went on without its caller; 0 = none. */
  private long doubtedLease;

  /**
   * @param leaseBase the ids of its leases are above this one
   */
  public FileLease(
      MountSession session,
      LeaseChannel lockd,
      EagerLockHooks hooks,
      FileId file,
      KernelPages pages,
      long leaseBase) {
    this.session = session;
    this.lockd = lockd;
    this.hooks = hooks;
    this.file = file;
    this.pages = pages;
    this.ops = new LeaseOperations(pages);
    this.lock = new EagerLock(leaseBase, hooks.rules());
    this.busy = new BusyLease(session, pages);
    this.idle = new IdleLease(session);
    this.outages =
        new LeaseOutages(
            session,
            lock,
            ops,
            demand,
            new Events(),
            operations -> new SuspendableLease(session, lockd, file, pages, operations));
    this.suspension = outages.suspension();
    this.turns = new ReadModifyWriteDetector(session.nowNs());
  }

  /** Sets what the lease protects. Called once, before the first operation. */
  public void protect(LeaseUser protectedUser) {
    user = protectedUser;
  }

  /** Says that the inode is a segment of a large file. Called before the first operation. */
  public void becomeSegment() {
    segment = true;
  }

  @Override
  public boolean isSegment() {
    return segment;
  }

  /** By any thread. */
  @Override
  public FileId file() {
    return file;
  }

  /**
   * By any thread. The share of a buffer budget that it uses. A write to a segment holds the lease
   * of its file, so it must not queue behind writes that wait for that.
   */
  public long budgetShare() {
    return segment ? -file.set() : file.set();
  }

  /** By any thread. The lease under which callers may read from the members, or null. */
  public @Nullable ReadGrant readable() {
    return readable;
  }

  /** By any thread. A caller reads under the lease, which is therefore not idle. */
  public void onRead() {
    idle.onRead();
  }

  /** By any thread. A program locks or unlocks the file. */
  public void onFileLock(boolean toWrite) {
    busy.onFileLock();
    turns.onFileLock(toWrite);
  }

  public CoherenceRules coherence() {
    return hooks.coherence();
  }

  /** See {@link EagerLockHooks#stagedBytesMin}. */
  public int stagedBytesMin() {
    return hooks.stagedBytesMin();
  }

  /** By any thread. */
  public SuspendableLease suspension() {
    return suspension;
  }

  /** The reads that wait for a member. An outage interrupts them. */
  public Map<ReadRunner.Listener, ReadRunner> reads() {
    return ops.reads();
  }

  public Demand demand() {
    return demand;
  }

  /** By any thread. */
  public BusyLease busy() {
    return busy;
  }

  public IdleLease idle() {
    return idle;
  }

  /**
   * By any thread. Runs a task when the lease ends: at once if there is none, or if another task
   * waits for that already.
   */
  public void atEnd(Runnable task) {
    if (!atEnd.compareAndSet(null, task) || (readable == null && atEnd.compareAndSet(task, null))) {
      task.run();
    }
  }

  /** By any thread. Whether a lease is held, and its set has been open since the grant. */
  public boolean isSetUnbroken() {
    ReadGrant held = readable;
    return held != null && lockd.isOpenSince(file.set(), held.epoch);
  }

  /**
   * Whether all members have restarted since the latest grant. Their copies may then differ until
   * the lease has ended and the file is settled (P3).
   */
  public boolean isBroken() {
    return isBroken(grantedEpoch);
  }

  /** By any thread. The same for a lease that was granted at this epoch. */
  public boolean isBroken(long epoch) {
    return coherence().releasesAtReopening() && lockd.hasReopenedSince(file.set(), epoch);
  }

  /** By any thread. The same, unless the members had stopped in order. */
  public boolean isBrokenWithLoss(long epoch) {
    return isBroken(epoch) && lockd.mayHaveLostSince(file.set(), epoch);
  }

  public long lastLease() {
    return lock.lastLease();
  }

  /** Neither a lease nor an operation. */
  public boolean isIdle() {
    return lock.isIdle() && ops.isEmpty();
  }

  public boolean hasOperations() {
    return !ops.isEmpty();
  }

  /** Whether an operation needs the buffer to be empty and closed. */
  public boolean isBufferInTheWay() {
    return ops.any(LockOp::bypassesBuffer);
  }

  // ---- operations

  public void arrive(LockOp<?> op) {
    if (!session.isLeaseValid()) {
      onExpired();
    }
    maybeAskToWrite(op);
    op.fills = op.kind == Kind.READ && pages.storable().isFilling();
    add(op);
    event(() -> lock.onArrive(op.tx, op.lockKind(), op.range));
    if (op.bypassesBuffer()) {
      user.endBuffering();
    }
  }

  private void maybeAskToWrite(LockOp<?> op) {
    if (op.kind != Kind.READ) {
      turns.onChange(session.nowNs());
    } else if (lock.isIdle() && !segment && op.mayPrecedeWrite()) {
      if (turns.expectsWrite(session.nowNs())) {
        arrive(new ExpectedWrite(op.deadlineNs));
      }
      turns.onReadAsks(session.nowNs());
    }
  }

  /** Makes the lock ask for the exclusive lease, and does nothing under it. */
  private final class ExpectedWrite extends LockOp<Void> {
    ExpectedWrite(long deadlineNs) {
      super(Kind.HOLD, Range.NONE, deadlineNs);
    }

    @Override
    protected boolean bypassesBuffer() {
      return false;
    }

    @Override
    public void start(LockEffect.Start start) {
      finish(this, Result.OK);
    }
  }

  /** As {@link #arrive}, for a part of another operation, which owns the lease. */
  public void arriveUnder(LockOp<?> owner, LockOp<?> op) {
    op.part = true;
    add(op);
    event(() -> lock.onArriveUnder(owner.tx, op.tx));
  }

  /** The same for any kind. A read does not become an owner itself. */
  public void arriveUnder(LockOp<?> owner, LockEffect.Start started, LockOp<?> op) {
    if (op.kind == Kind.READ) {
      suspension.afterPause(() -> {
        pages.begins(op);
        op.start(started);
      });
    } else {
      arriveUnder(owner, op);
    }
  }

  private void add(LockOp<?> op) {
    ops.add(op);
    user.onArrived();
  }

  /** The operation was started and is done. */
  public void finish(LockOp<?> op, Result result) {
    if (op.tx == 0) {
      return;
    }
    if (result == Result.LEASE_LOST && op.kind == Kind.READ && session.keepsWork()) {
      // A read has only seen that the time is over.
      onExpired();
      finish(op, Result.OK);
      return;
    }
    if (suspension.isSuspended()) {
      pages.begins(op);
    }
    if (op.kind != Kind.HOLD) {
      busy.onTransferEnds();
    }
    ops.remove(op.tx);
    event(() -> lock.onDone(op.tx, result));
    if (result == Result.LEASE_LOST) {
      outages.maybeEndSuspension();
    }
  }

  /** Fails the operation unless it runs already. */
  public void giveUp(LockOp<?> op) {
    if (!ops.tryWithdraw(op)) {
      event(() -> lock.onDeadline(op.tx));
    } else {
      ops.fail(op.tx, ErrorCode.LEASE_TIMEOUT);
      event(() -> lock.onDone(op.tx, Result.OK));
    }
  }

  /** Fails the changes that wait for the lease, because they may rely on a lost lock. */
  public void failWaitingChanges() {
    for (LockOp<?> op : ops.copy()) {
      if (!op.running && op.kind != Kind.READ) {
        op.fail(ErrorCode.IO_ERROR);
        giveUp(op);
      }
    }
  }

  /** Gives up the operations whose deadline is over, or whose caller has left. */
  public void onTick(long nowNs) {
    outages.onTick(nowNs);

    for (LockOp<?> op : ops.copy()) {
      if (op.result.isCancelled()
          || (op.deadlineNs != Long.MAX_VALUE && op.deadlineNs - nowNs <= 0)) {
        giveUp(op);
      }
    }
  }

  /** Whether it needs {@link #onTick} even without an operation. */
  public boolean isRestless() {
    return outages.isRestless();
  }

  // ---- lockd

  /** Whether this lease is asked for, held, or being released. */
  public boolean knows(long lease) {
    return lock.knows(lease);
  }

  /** Whether lockd was asked for this lease and has not answered. */
  public boolean isAsked(long lease) {
    return (lock.state() == State.ACQUIRING && lock.lastLease() == lease)
        || suspension.isAsked(lease);
  }

  @Override
  public boolean isAwaited(long lease) {
    return isAsked(lease) && lock.hasWaiting();
  }

  @Override
  public boolean takesGrant(boolean toThisSession) {
    return coherence().takesGrant(toThisSession);
  }

  /** Whether a write that began under this lease may still be sent, and count as done. */
  public boolean mayFinishWrite(long lease) {
    return hooks
        .coherence()
        .finishesWrite(modeOf(lease) != null && (session.isLeaseValid() || suspension.isPaused()));
  }

  /**
   * The same as {@link #modeOf}, also for an older lease: a grant that never came has replaced it.
   */
  public @Nullable Mode modeUpTo(long lease) {
    return modeOf(Math.min(lease, lock.heldLease()));
  }

  /** The mode of this lease if it is held and valid, else null. */
  public @Nullable Mode modeOf(long lease) {
    return lock.heldLease() == lease && !lock.isLost() ? lock.held() : null;
  }

  @Override
  public void onGranted(long lease, LeaseGrant grant) {
    event(() -> {
      boolean awaited = isAsked(lease);
      List<LockEffect> effects =
          lock.onGranted(lease, Convert.token(grant.getToken()), grant.getEpoch());
      if (awaited) {
        busy.onGranted();
        event(() -> {
          busy.afterGrant();
          return List.of();
        });
        grantedEpoch = grant.getEpoch();
        user.onGranted(grant.getAttributes(), lock.token(), lock.held() == Mode.EXCLUSIVE);
        suspension.onGranted(lease, lock.held(), grant);
      }
      return effects;
    });
    maybeLetBrokenGo();
    if (earlyRecall != null && isHeldAs(lease)) {
      session.run(earlyRecall);
      earlyRecall = null;
    }
  }

  /** Takes a lease that came with another answer. Returns false if it cannot be used here. */
  public boolean onRidden(long lease, Mode mode, LeaseGrant grant) {
    if (!lock.mayRide(lease) || isBroken(grant.getEpoch())) {
      return false;
    }
    event(() -> {
      Token token = Convert.token(grant.getToken());
      grantedEpoch = grant.getEpoch();
      user.onGranted(grant.getAttributes(), token, mode == Mode.EXCLUSIVE);
      suspension.onGranted(lease, mode, grant);
      return lock.onRidden(lease, mode, token, grant.getEpoch());
    });
    return true;
  }

  @Override
  public void onRefused(long lease, ErrorCode code) {
    event(() -> lock.onRefused(lease, code));
  }

  @Override
  public void onReleased(long atLockd) {
    long lease = suspension.fromLockd(atLockd);
    turns.onReleased();
    busy.onReleased(demand.isRecalled(lease));
    boolean ends = endsOwnership(lease);
    if (ends) {
      user.onReleased();
    }
    event(() -> lock.onReleased(lease));
    if (ends || lease == awaitedRelease) {
      afterRelease.forEach(Runnable::run);
      afterRelease.clear();
    }
  }

  /**
   * lockd recalls a lease. The kernel's pages go first (P12). Returns false if this mount does not
   * have the lease: the answer is NOT-MINE (P4).
   *
   * @param now whether a snapshot waits for it (P16)
   */
  public boolean onRecall(long lease, boolean now) {
    if (!lock.knows(lease)) {
      return false;
    }
    demand.onRecall(lease, session.nowNs());
    if (isRestless()) {
      user.onArrived();
    }
    boolean mayWait = !now && !segment && (isHeldAs(lease) || isAsked(lease));
    if (!mayWait || !busy.tryDelay(lease, isHeldAs(lease), () -> recall(lease, false))) {
      recall(lease, now);
    }
    return true;
  }

  /**
   * Another mount has asked for the size of this closed file, and will probably open it next.
   * Returns true if the release of the lease will answer that question (P42).
   */
  public boolean tryHandOver(long lease) {
    return isHeldAs(lease) && !busy.tryKeep(lease) && onRecall(lease, false);
  }

  private void recall(long lease, boolean now) {
    busy.end(lease);
    if (!lock.knows(lease)) {
      return;
    }
    if (pages.storable().mayExist() && lock.state() == State.ACQUIRING && isAsked(lease)) {
      // The pages that the grant brings must be dropped before the release begins, too (P60).
      earlyRecall = () -> recall(lease, now);
      return;
    }
    session.counters().add(Counters.Phase.RECALLS);
    if (now) {
      user.writeThrough();
    }
    if (isHeld()) {
      // The release waits for this entry of the log. It travels while pages and bytes do.
      user.tellMaster(_ -> {});
    }
    pages.dropFirst(() -> event(() -> lock.onRecall(lease, now)));
  }

  @Override
  public void onReclaimRefused(long lease) {
    outages.onReclaimRefused(lease);
  }

  @Override
  public void onReported() {
    suspension.onConfirmed();
  }

  @Override
  public ReclaimLeases.@Nullable Item reclaimItem() {
    if (suspension.isHolding() && session.keepsWork()) {
      LeaseGrant grant = suspension.reported();
      return grant == null ? null : messages().reclaimItem(grant.getToken(), grant.getEpoch());
    }
    // Not after its release has been sent. Until then, a new lockd must not settle the file: the
    // master would then ignore the times that this mount has yet to send.
    if (!isHeld() && (unreleased == 0 || unreleased != lock.heldLease())) {
      return null;
    }
    return messages().reclaimItem(Convert.message(lock.token()), grantedEpoch);
  }

  /** Whether this lease is held and valid, and nothing has begun to end it. */
  public boolean isUndisturbed(long lease) {
    return isHeldAs(lease) && lock.state() != State.DRAINING && session.isLeaseValid();
  }

  private boolean isHeldAs(long lease) {
    return isHeld() && lock.heldLease() == lease;
  }

  private boolean isHeld() {
    return lock.held() != null
        && !lock.isLost()
        && lock.state() != State.RELEASING
        && !suspension.isSuspended();
  }

  /** The lease is no longer valid. Does nothing if there is none. */
  public void onLost() {
    outages.lose();
  }

  /** Other mounts may get the file. A lease that carries work is only suspended (P33). */
  public void onExpired() {
    outages.onExpired();
  }

  /** Releases the lease as soon as its owners are done. */
  public void letGo() {
    if (lock.held() != null) {
      event(() -> lock.onRecall(lock.heldLease()));
    }
  }

  /**
   * The caller of this operation has given up. A change that is under way may still happen, so
   * nothing more is read or confirmed under this lease (I10).
   */
  public void letGoAfter(LockOp<?> op) {
    if (op.running && op.isChange() && lock.held() != null) {
      doubtedLease = lock.heldLease();
    }
    letGo();
  }

  /** As {@link #letGo()}. {@code then} runs when lockd has the lease back, or at once. */
  public void letGo(Runnable then) {
    if (lock.held() == null) {
      then.run();
    } else {
      awaitedRelease = lock.heldLease();
      afterRelease.add(then);
      letGo();
    }
  }

  /** Ends the lease unclean when its owners are done. The buffer still sends its bytes. */
  public void abandon() {
    user.onUncleanEnd();
    event(this::recallNow);
  }

  public void onConfigChanged(long epoch) {
    event(() -> lock.onConfigChanged(epoch));
    maybeLetBrokenGo();
  }

  private void maybeLetBrokenGo() {
    event(() -> isBroken() ? recallNow() : List.of());
  }

  private List<LockEffect> recallNow() {
    return lock.held() == null ? List.of() : lock.onRecall(lock.heldLease(), true);
  }

  /** The dirty mark of the present cycle has to be cleared soon. */
  public void requestPostOp() {
    event(lock::onPostOpRequested);
  }

  /** The dirty mark of that cycle is cleared, or never will be by this mount. */
  public void onPostOpDone(long cycle) {
    event(() -> lock.onPostOpDone(cycle));
  }

  /** An event of the {@link EagerLockHooks}. */
  public void event(Function<EagerLock, List<LockEffect>> event, Runnable then) {
    event(() -> event.apply(lock));
    then.run();
  }

  /** The state of the eager lock, for people. Null if there is nothing to show. */
  public @Nullable EagerLockRow row() {
    LockView view = lock.view();
    if (view.state() == State.IDLE && view.frozen().isEmpty() && ops.isEmpty()) {
      return null;
    }
    return messages().row(view);
  }

  private LeaseMessages messages() {
    return new LeaseMessages(file, lock, suspension);
  }

  // ---- effects

  private void event(Supplier<List<LockEffect>> event) {
    events.add(event);
    if (executing) {
      return;
    }
    executing = true;
    while (!events.isEmpty()) {
      List<LockEffect> effects = events.poll().get();
      hooks.afterEvent(file.inode(), lock);
      effects.forEach(this::execute);
      updateReadable();
    }
    executing = false;
  }

  private void updateReadable() {
    boolean held = isHeld() && lock.heldLease() != doubtedLease;
    ReadGrant before = readable;
    if (held && (before == null || before.lease != lock.heldLease())) {
      readable = new ReadGrant(lock.heldLease(), grantedEpoch);
    } else if (!held && before != null) {
      endReadable();
      pages.drop(() -> {});
    }
    boolean draining = lock.state() == State.DRAINING;
    pages.storable().onLease(held && !draining && lock.held() == Mode.EXCLUSIVE);
    pages.onDraining(held && draining);
  }

  private void endReadable() {
    readable = null;
    Runnable task = atEnd.getAndSet(null);
    if (task != null) {
      task.run();
    }
  }

  private void execute(LockEffect effect) {
    switch (effect) {
      case LockEffect.Start start -> onStart(start);
      case LockEffect.Fail(long tx, ErrorCode code) -> ops.fail(tx, code);
      case LockEffect.SendAcquire acquire -> {
        busy.onAsked(acquire.lease(), acquire.mode());
        lockd.acquire(this, acquire.lease(), acquire.mode());
      }
      case LockEffect.SendRelease release -> onSendRelease(release);
      case LockEffect.ArmTimer arm -> onArmTimer(arm);
      case LockEffect.CancelTimer _ -> timer.cancel();
      case LockEffect.PostOp postOp ->
          user.onCycleEnded(suspension.token(postOp.token()), postOp.cycle());
      case LockEffect.WriteBack _ -> user.endBuffering();
      case LockEffect.Drop _ -> {
        session.counters().add(Counters.Phase.LEASES_LOST);
        user.onLost();
      }
    }
  }

  private void onStart(LockEffect.Start start) {
    LockOp<?> op = ops.get(start.tx());
    if (!op.part && suspension.isPaused()) {
      ops.postpone(start);
      return;
    }
    if (op.fills && lock.state() == State.DRAINING) {
      // A store into its pages would come too late for this lease.
      event(() -> lock.onDone(op.tx, Result.OK));
      event(() -> lock.onArrive(op.tx, op.lockKind(), op.range));
      return;
    }
    if (ops.size() == 1 && op.kind != Kind.READ) {
      suspension.noteProgress();
    }
    if (op.kind != Kind.HOLD) {
      busy.onTransferBegins();
    }
    op.running = true;
    pages.begins(op);
    if (op.kind == Kind.WRITE) {
      user.onWriteBegins();
    }
    op.start(start);
  }

  private void onArmTimer(LockEffect.ArmTimer arm) {
    Runnable fire = () -> event(() -> lock.onTimer(arm.timer()));
    if (arm.kind() == TimerKind.IDLE) {
      timer = idle.begin(this::mayKeep, () -> pages.dropFirst(fire));
    } else {
      timer = session.schedule(session.options().drainNs(), fire);
    }
  }

  private boolean mayKeep() {
    return lock.held() == Mode.SHARED
        && hooks.coherence().keepsLease(pages.kept().isWritable(), isSetUnbroken());
  }

  /**
   * Before the release, the kernel drops its pages, then the master gets size and times. If the
   * master does not take them, the release is not clean.
   */
  private void onSendRelease(LockEffect.SendRelease release) {
    ReadGrant held = readable;
    if (held != null
        && held.lease == release.lease()
        && release.clean()
        && lock.held() == Mode.EXCLUSIVE) {
      unreleased = release.lease();
      if (demand.isRecalled(unreleased)) {
        user.onHandingOver();
      }
    }
    endReadable();
    if (!release.clean()) {
      user.onUncleanEnd();
    }
    Runnable next = () -> user.beforeRelease(() -> release(release));
    if (pages.mayBeThere()) {
      // Operations that joined since the last drop may have left new pages.
      pages.drop(next);
    } else {
      next.run();
    }
  }

  /** False for a lease that was upgraded meanwhile, or whose grant never came. */
  private boolean endsOwnership(long released) {
    return hooks.coherence().endsOwnership(released, lock.held() == null ? 0 : lock.heldLease());
  }

  private void release(LockEffect.SendRelease release) {
    user.tellMaster(told -> {
      if (endsOwnership(release.lease())) {
        user.onOwnershipEnds();
      }
      unreleased = 0;
      suspension.onReleaseSent(release.lease());
      lockd.release(this, suspension.toLockd(release.lease()), release.clean() && told);
    });
  }

  private final class Events implements LeaseOutages.Owner {
    @Override
    public void run(Supplier<List<LockEffect>> event) {
      event(event);
    }

    @Override
    public void beforeLoss() {
      unreleased = 0;
    }

    @Override
    public void onResumed(long epoch) {
      grantedEpoch = epoch;
      maybeLetBrokenGo();
    }
  }
}
