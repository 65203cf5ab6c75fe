package io.lockstep.replication.leases;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.Pausable;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.suspension.LeaseFacts;
import io.lockstep.replication.suspension.Suspension;
import io.lockstep.replication.suspension.Suspension.State;
import io.lockstep.replication.suspension.SuspensionEffect;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.ReclaimLeases;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries the exclusive lease of one object through an outage (P33). Its {@link Suspension}
 * decides. This class gives it the events, and executes its effects on lockd, the kernel, the kept
 * work and the segments.
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class SuspendableLease implements Pausable {

  /** The eager lock and its operations. */
  interface Operations {
    boolean areChanging();

    long nextLease();

    void onSuspended();

    /** The lease goes on, as if it had been granted at this epoch. */
    void onResumed(long epoch);

    /** {@link SuspendableLease#onLost} follows. */
    void lose();
  }

  private final MountSession session;
  private final LeaseChannel lockd;
  private final FileId file;
  private final KernelPages pages;
  private final Operations operations;
  private final List<Runnable> waiting = new ArrayList<>();
  private final Map<Long, SuspendableLease> segments = new ConcurrentSkipListMap<>();
  private final Suspension machine = new Suspension();
  private final LeaseFacts facts = new Facts();
  private SuspendableWork work;

  /** Of a segment that this mount writes: that of its file. */
  private volatile @Nullable SuspendableLease head;

  private int suspensions;
  private int retakes;
  private final AtomicInteger forfeits = new AtomicInteger();
  private boolean probing;

  /** All work that was accepted before this time is done. */
  private long doneUntilNs;

  SuspendableLease(
      MountSession session,
      LeaseChannel lockd,
      FileId file,
      KernelPages pages,
      Operations operations) {
    this.session = session;
    this.lockd = lockd;
    this.file = file;
    this.pages = pages;
    this.operations = operations;
    this.doneUntilNs = session.nowNs();
  }

  /** Called once, before the first operation. */
  public void keep(SuspendableWork kept) {
    work = kept;
  }

  /** By any thread, before the segment is changed. */
  public void add(SuspendableLease segment) {
    segments.put(segment.file.inode(), segment);
    segment.head = this;
  }

  public void remove(SuspendableLease segment) {
    segments.remove(segment.file.inode(), segment);
  }

  // ---- state for others

  boolean isHolding() {
    return machine.state() != State.NONE;
  }

  @Override
  public boolean isSuspended() {
    return machine.isSuspended();
  }

  @Override
  public boolean isPaused() {
    return isSuspended()
        || (machine.state() == State.LIVE && !session.isLeaseValid() && session.keepsWork());
  }

  @Override
  public void afterPause(Runnable task) {
    if (isPaused()) {
      waiting.add(task);
    } else {
      task.run();
    }
  }

  @Override
  public int retakes() {
    return retakes;
  }

  /** By any thread. How often a suspended lease of this file or its segments was lost. */
  public int forfeits() {
    return forfeits.get();
  }

  /** Tells later whether the lease has paused since this call. */
  public BooleanSupplier watch() {
    int before = suspensions;
    boolean paused = isPaused();
    return () -> paused || isPaused() || suspensions != before;
  }

  /** By any thread. Whether a change that has begun under this lease may still finish. */
  public boolean carries(long lease) {
    return isHolding()
        && machine.localId() == lease
        && !lockd.mayHaveLostSince(file.set(), machine.used().getEpoch());
  }

  /** By any thread. Whether another mount has changed the file since this one had its lease. */
  public boolean isChanged(Attributes now) {
    return machine.isChanged(now);
  }

  /** By any thread. The kernel's pages have all changes of the file up to this token. */
  public Token pagesBasis() {
    return Objects.requireNonNullElse(pages.lateStores().basis(), machine.seen());
  }

  /** The token that has taken the place of this one of the eager lock. */
  public Token token(Token granted) {
    return machine.lockdId() == machine.localId()
        ? granted
        : Convert.token(machine.used().getToken());
  }

  long toLockd(long lease) {
    return lease == machine.localId() ? machine.lockdId() : lease;
  }

  /** The eager lock's id for a lease that lockd names; -1 = it was replaced. */
  public long fromLockd(long lease) {
    if (lease == machine.lockdId()) {
      return machine.localId();
    }
    return lease == machine.localId() ? -1 : lease;
  }

  /** Whether the grant of this lease may be on its way. */
  boolean isAsked(long lease) {
    return machine.state() == State.ASKING && lease == machine.localId();
  }

  /** The grant that lockd has to know, or null. */
  @Nullable LeaseGrant reported() {
    return machine.reported();
  }

  /** Whether the loss of the lease would fail a call, or lose what a call has brought. */
  public boolean hasWork() {
    return isHolding()
        && (operations.areChanging() || work.exists() || anySegment(SuspendableLease::hasWork));
  }

  boolean isStuck() {
    return isHolding() && (probing || work.isStuck() || anySegment(SuspendableLease::isStuck));
  }

  private boolean anySegment(Predicate<SuspendableLease> test) {
    return !segments.isEmpty() && segments.values().stream().anyMatch(test);
  }

  /** The unclean end of a segment would be that of its file, so idle ones are kept, too. */
  private boolean isNeeded() {
    return head == null
        ? hasWork() || (isHolding() && pages.lateStores().doubted() != null)
        : head.isNeeded();
  }

  // ---- the life of a lease

  void onGranted(long lease, Mode mode, LeaseGrant grant) {

    if (mode == Mode.SHARED) {
      machine.onGrantedShared(grant);
    } else {
      execute(machine.onGranted(lease, grant, pages.lateStores().doubted(), facts));
      noteProgress();
    }
  }

  void noteProgress() {
    if (machine.state() == State.LIVE && session.keepsWork() && !hasWork()) {
      doneUntilNs = session.nowNs();
    }
  }

  void onReleaseSent(long lease) {

    machine.onReleaseSent(lease);
  }

  /** The session's time has run out, or the session has ended. */
  void onExpired() {
    pages.lateStores().onExpired(machine.seen());
    execute(machine.onExpired(facts));
    advance();
  }

  /** lockd has answered a report, and has not refused this lease. */
  void onConfirmed() {
    execute(machine.onConfirmed(facts));
  }

  /** Lets other mounts have the file, until the members answer this one. */
  void giveWay() {
    if (machine.state() == State.LIVE) {
      probe(this::advanceFile);
      execute(machine.onGivingWay());
    }
  }

  /** A slow member answers the probe only after the change, and needs no new token. */
  @Override
  public void onUnanswered(BooleanSupplier stillUnanswered) {
    probe(() ->
        session.schedule(
            session.times().memberCallNs(),
            () -> {
              if (stillUnanswered.getAsBoolean()) {
                giveWay();
              }
            }));
  }

  private void probe(Runnable then) {
    if (!probing) {
      probing = true;
      work.probe(() -> {
        probing = false;
        then.run();
      });
    }
  }

  /** Makes sure that lockd ends the lease. Otherwise it would grant the next one without a seal. */
  void end() {
    execute(machine.onEnding(facts));
  }

  private void advanceFile() {
    (head != null && head.isSuspended() ? head : this).advance();
  }

  /** Takes the next step, if it waits for nothing any more. */
  void advance() {
    execute(machine.onTick(facts));
  }

  private void execute(List<SuspensionEffect> effects) {
    for (SuspensionEffect effect : effects) {
      switch (effect) {
        case SUSPEND -> suspend();
        case DROP_PAGES -> pages.drop(ifUnchanged(this::end));
        case RELEASE -> lockd.release(new Answers(), machine.lockdId(), false);
        case ASK -> {
          machine.onAsking(operations.nextLease());
          lockd.acquire(new Answers(), machine.lockdId(), Mode.EXCLUSIVE);
        }
        case CHECK_LOCKS ->
            session
                .reclaimRight()
                .mayArriveLate(doneUntilNs, machine.endedInTerm(), new Answers()::onChecked);
        case OWN_TOKEN -> {
          if (head != null) {
            head.machine.onSegmentToken(machine.seen());
          }
        }
        case RETAKE -> retake();
        case RESUME -> resume();
        case LOSE -> operations.lose();
        case TICK -> advance();
        case TICK_LATER -> session.run(this::advance);
        case EXPIRE_SEGMENTS -> segments.values().forEach(SuspendableLease::onExpired);
        case CONFIRM_SEGMENTS -> segments.values().forEach(SuspendableLease::onConfirmed);
        case LEAVE_SEGMENTS -> segments.values().forEach(SuspendableLease::giveWay);
        case END_SEGMENTS -> segments.values().forEach(SuspendableLease::end);
        case TICK_SEGMENTS -> segments.values().forEach(SuspendableLease::advance);
      }
    }
  }

  private void suspend() {
    suspensions++;
    pages.lateStores().onExpired(machine.seen());
    work.onSuspended();
    operations.onSuspended();
  }

  private void retake() {
    retakes++;
    session.counters().add(Counters.Phase.LEASES_RETAKEN);
    work.onRetaken(machine.used().getAttributes(), machine.seen());
    execute(machine.onRetaken());
  }

  private void resume() {
    pages.lateStores().admit();
    wake();
    operations.onResumed(machine.used().getEpoch());
  }

  /** The lease is about to be lost, and its work still exists. */
  void beforeLoss() {
    if (isPaused() && hasWork()) {
      session.reclaimRight().onWorkLost((head == null ? this : head).file.inode());
    }
  }

  /** The eager lock has lost the lease. */
  void onLost() {
    boolean paused = isPaused();
    if (paused) {
      (head == null ? this : head).forfeits.incrementAndGet();
      work.onForfeited();
      if (machine.isTakingAnew()) {
        // Other mounts need not wait for the calls that are still to fail.
        lockd.release(new Answers(), machine.lockdId(), false);
      }
    }
    machine.onLost();
    segments.values().stream()
        .filter(SuspendableLease::isPaused)
        .forEach(each -> each.operations.lose());
    wake();
  }

  private void wake() {
    List<Runnable> tasks = List.copyOf(waiting);
    waiting.clear();
    tasks.forEach(this::afterPause);
  }

  private Runnable ifUnchanged(Runnable task) {
    int before = machine.step();
    return () -> {
      if (machine.step() == before) {
        task.run();
      }
    };
  }

  private final class Facts implements LeaseFacts {
    @Override
    public boolean isSessionValid() {
      return session.isLeaseValid();
    }

    @Override
    public boolean hasSessionEnded() {
      return session.hasEnded();
    }

    @Override
    public long reportedTerm() {
      return session.reportedTerm();
    }

    @Override
    public boolean isFileSuspended() {
      return head != null && head.isSuspended();
    }

    @Override
    public boolean isNeeded() {
      return SuspendableLease.this.isNeeded();
    }

    @Override
    public boolean hasWork() {
      return SuspendableLease.this.hasWork();
    }

    @Override
    public boolean isWorkLate() {
      return work.isLate();
    }

    @Override
    public boolean isSegment() {
      return head != null;
    }

    @Override
    public boolean isReadyToAsk() {
      return !probing
          && !anySegment(segment -> segment.probing && segment.isHolding())
          && (head == null || head.machine.state() == State.LIVE);
    }

    @Override
    public boolean knows(long epoch) {
      return lockd.knows(file.set(), epoch);
    }

    @Override
    public boolean mayHaveLostSince(long epoch) {
      return lockd.mayHaveLostSince(file.set(), epoch);
    }
  }

  /** Hears lockd, for as long as the state stays. */
  private final class Answers implements LeaseChannel.Holder {
    private final int askedAt = machine.step();

    void onChecked(boolean mayArriveLate) {
      if (machine.step() == askedAt) {
        execute(machine.onChecked(mayArriveLate, facts));
      }
    }

    @Override
    public FileId file() {
      return file;
    }

    @Override
    public boolean isSegment() {
      return head != null;
    }

    @Override
    public boolean isAwaited(long lease) {
      return machine.step() == askedAt;
    }

    @Override
    public void onGranted(long lease, LeaseGrant grant) {
      if (isAwaited(lease)) {
        execute(machine.onOffered(grant));
      }
    }

    @Override
    public void onRefused(long lease, ErrorCode code) {
      if (!isAwaited(lease)) {
        return;
      }
      if (head == null && (code == ErrorCode.STALE_HANDLE || code == ErrorCode.OBJECT_DELETED)) {
        work.onDeleted();
      }
      execute(machine.onRefused(code, facts));
    }

    @Override
    public void onReleased(long lease) {
      if (isAwaited(lease)) {
        execute(machine.onReleased());
      }
    }

    @Override
    public ReclaimLeases.@Nullable Item reclaimItem() {
      return null;
    }

    @Override
    public void onReclaimRefused(long lease) {}
  }
}
