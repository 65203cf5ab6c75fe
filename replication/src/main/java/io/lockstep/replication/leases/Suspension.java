package io.lockstep.replication.leases;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.Pausable;
import io.lockstep.replication.pages.KernelPages;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.ReclaimLeases;
import io.lockstep.wire.posix.WriterTokens;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Carries the exclusive lease of one object through an outage (P33). The eager lock and its
 * operations keep what is one lease to them. Below it, this class pauses that lease, or replaces it
 * at lockd by another one, with a new id and token.
 *
 * <pre>
 * LIVE --clock runs out--> PAUSED --lockd confirms it--> LIVE
 *   |                        | session ended, report refused
 *   +--gives way--> LEAVING -+-> RELEASING -> ENDED -> ASKING -> GRANTED -> CHECKING -> LIVE
 * </pre>
 *
 * <p>Every state becomes NONE if the lease is lost, or no work is left that needs it. The segments
 * of a large file pause and end with its lease, and are taken anew after it.
 *
 * <p>Internal. Confined to the replication agent, but for what says otherwise.
 */
public final class Suspension implements Pausable {
  private enum State {
    /** There is no exclusive lease, or it is lost, or its release is sent. */
    NONE,
    /** The lease is in use. */
    LIVE,
    /** Its time has run out, but lockd may still have it. */
    PAUSED,
    /** It is to be given up, once the kernel has dropped its pages. */
    LEAVING,
    /** It is being released unclean, so that the object is sealed and settled (P1). */
    RELEASING,
    /** It has ended. The next one waits for the session, the members, or the file's lease. */
    ENDED,
    /** The next one is asked for. */
    ASKING,
    /** That is granted. The configuration of its epoch may still be unknown. */
    GRANTED,
    /** The file is unchanged. The mount asks about the file locks that it has released. */
    CHECKING
  }

  /** The eager lock and its operations. */
  interface Operations {
    boolean areChanging();

    long nextLease();

    void onSuspended();

    /** The lease goes on, as if it had been granted at this epoch. */
    void onResumed(long epoch);

    /** {@link Suspension#onLost} follows. */
    void lose();
  }

  private final MountSession session;
  private final LeaseChannel lockd;
  private final FileId file;
  private final KernelPages pages;
  private final Operations operations;
  private final List<Runnable> waiting = new ArrayList<>();
  private final Map<Long, Suspension> segments = new ConcurrentSkipListMap<>();
  private KeptWork work;

  /** Of a segment that this mount writes: that of its file. */
  private volatile @Nullable Suspension head;

  private volatile State state = State.NONE;

  /** Rises with each change of the state, which outdates the answers that are under way. */
  private int step;

  private int suspensions;
  private int retakes;
  private final AtomicInteger forfeits = new AtomicInteger();
  private boolean probing;

  /** The last term of lockd that had the lease, if that ended before its session; else 0. */
  private long endedInTerm;

  /** The id of the lease in the eager lock. The next field: at lockd. */
  private volatile long localId;

  private long lockdId;

  /** The latest exclusive grant. The next field: the latest one that was used. */
  private LeaseGrant offered;

  private volatile LeaseGrant used;

  /** A change under a newer token is another mount's. */
  private volatile Token seen = Token.NONE;

  /** All work that was accepted before this time is done. */
  private long doneUntilNs;

  Suspension(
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
  public void keep(KeptWork kept) {
    work = kept;
  }

  /** By any thread, before the segment is changed. */
  public void add(Suspension segment) {
    segments.put(segment.file.inode(), segment);
    segment.head = this;
  }

  public void remove(Suspension segment) {
    segments.remove(segment.file.inode(), segment);
  }

  // ---- state for others

  boolean isHolding() {
    return state != State.NONE;
  }

  @Override
  public boolean isSuspended() {
    State now = state;
    return now != State.NONE && now != State.LIVE;
  }

  @Override
  public boolean isPaused() {
    return isSuspended() || (state == State.LIVE && !session.isLeaseValid() && session.keepsWork());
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
    return isHolding() && localId == lease && !lockd.mayHaveLostSince(file.set(), used.getEpoch());
  }

  /** By any thread. Whether another mount has changed the file since this one had its lease. */
  public boolean isChanged(Attributes now) {
    return seen.isOlderThan(WriterTokens.of(now));
  }

  /** The token that has taken the place of this one of the eager lock. */
  public Token token(Token granted) {
    return lockdId == localId ? granted : Convert.token(used.getToken());
  }

  long toLockd(long lease) {
    return lease == localId ? lockdId : lease;
  }

  /** The eager lock's id for a lease that lockd names; -1 = it was replaced. */
  public long fromLockd(long lease) {
    if (lease == lockdId) {
      return localId;
    }
    return lease == localId ? -1 : lease;
  }

  /** Whether the grant of this lease may be on its way. */
  boolean isAsked(long lease) {
    return state == State.ASKING && lease == localId;
  }

  private boolean isTakingAnew() {
    return state == State.ASKING || state == State.GRANTED || state == State.CHECKING;
  }

  /** The grant that lockd has to know, or null. */
  @Nullable LeaseGrant reported() {
    return switch (state) {
      case LIVE, PAUSED, LEAVING, GRANTED, CHECKING -> offered;
      case NONE, RELEASING, ENDED, ASKING -> null;
    };
  }

  /** Whether the loss of the lease would fail a call, or lose what a call has brought. */
  public boolean hasWork() {
    return isHolding()
        && (operations.areChanging() || work.exists() || anySegment(Suspension::hasWork));
  }

  boolean isStuck() {
    return isHolding() && (probing || work.isStuck() || anySegment(Suspension::isStuck));
  }

  private boolean anySegment(Predicate<Suspension> test) {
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
      seen = WriterTokens.of(grant.getAttributes());
      return;
    }
    localId = lease;
    lockdId = lease;
    offered = grant;
    used = grant;
    become(State.LIVE);
    Token stores = pages.lateStores().doubted();
    if (stores != null || work.isLate()) {
      seen = stores == null ? seen : stores;
      suspend(State.GRANTED);
      session.run(this::advance);
    } else if (head != null && head.isSuspended()) {
      seen = Convert.token(grant.getToken());
      end();
    } else {
      onOwnToken();
      noteProgress();
    }
  }

  /** A segment's token reaches the writer token of its file. */
  private void onOwnToken() {
    endedInTerm = 0;
    seen = Convert.token(used.getToken());
    if (head != null) {
      head.seen = WriterTokens.newer(head.seen, seen);
    }
  }

  void noteProgress() {
    if (state == State.LIVE && session.keepsWork() && !hasWork()) {
      doneUntilNs = session.nowNs();
    }
  }

  void onReleaseSent(long lease) {

    if (lease == localId) {
      become(State.NONE);
    }
  }

  /** The session's time has run out, or the session has ended. */
  void onExpired() {
    pages.lateStores().onExpired(seen);
    if (session.hasEnded() || state == State.GRANTED || state == State.CHECKING) {
      end();
    } else if (state == State.LIVE) {
      suspend(State.PAUSED);
      segments.values().forEach(Suspension::onExpired);
    }
    advance();
  }

  /** lockd has answered a report, and has not refused this lease. */
  void onConfirmed() {
    if (state == State.PAUSED && session.isLeaseValid() && (head == null || !head.isSuspended())) {
      resume();
      segments.values().forEach(Suspension::onConfirmed);
    }
  }

  /** Lets other mounts have the file, until the members answer this one. */
  void giveWay() {
    if (state == State.LIVE) {
      probe(this::advanceFile);
      suspend(State.LEAVING);
      segments.values().forEach(Suspension::giveWay);
      pages.drop(ifUnchanged(this::end));
      advance();
    }
  }

  /** A slow member answers the probe only after the change, and needs no new token. */
  @Override
  public void onUnanswered(BooleanSupplier stillUnanswered) {
    probe(
        () ->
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
      work.probe(
          () -> {
            probing = false;
            then.run();
          });
    }
  }

  /** Makes sure that lockd ends the lease. Otherwise it would grant the next one without a seal. */
  void end() {
    if (reported() != null || state == State.ASKING) {
      if (!session.hasEnded() && !isTakingAnew()) {
        endedInTerm = Math.max(session.reportedTerm(), used.getLockdTerm());
      }
      suspend(State.RELEASING);
      segments.values().forEach(Suspension::end);
      lockd.release(new Answers(), lockdId, false);
    }
  }

  private void suspend(State next) {
    boolean begins = state == State.LIVE;
    become(next);
    if (begins) {
      suspensions++;
      pages.lateStores().onExpired(seen);
      work.onSuspended();
      operations.onSuspended();
    }
  }

  private void advanceFile() {
    (head != null && head.isSuspended() ? head : this).advance();
  }

  /** Takes the next step, if it waits for nothing any more. */
  void advance() {
    if (!isSuspended()) {
      return;
    }
    if (!isNeeded()) {
      operations.lose();
    } else if (state == State.ENDED && mayAsk()) {
      lockdId = operations.nextLease();
      become(State.ASKING);
      lockd.acquire(new Answers(), lockdId, Mode.EXCLUSIVE);
    } else if (state == State.GRANTED && lockd.knows(file.set(), offered.getEpoch())) {
      compare();
    }
  }

  private boolean mayAsk() {
    return session.isLeaseValid()
        && !probing
        && !anySegment(segment -> segment.probing && segment.isHolding())
        && (head == null || head.state == State.LIVE);
  }

  private void compare() {
    if (isChanged(offered.getAttributes()) || !carries(localId)) {
      operations.lose();
      return;
    }
    become(State.CHECKING);
    Runnable goOn = ifUnchanged(this::onChecked);
    Runnable lose = ifUnchanged(operations::lose);
    // Stores through mappings may follow an unlock even without an outage.
    if (head == null && (lockdId == localId ? work.isLate() : hasWork())) {
      session.tenure().mayArriveLate(doneUntilNs, endedInTerm, may -> (may ? goOn : lose).run());
    } else {
      goOn.run();
    }
  }

  private void onChecked() {
    if (!session.isLeaseValid()) {
      end();
      return;
    }
    used = offered;
    onOwnToken();
    retakes++;
    session.counters().add(Counters.Phase.LEASES_RETAKEN);
    work.onRetaken(offered.getAttributes(), seen);
    resume();
    segments.values().forEach(Suspension::advance);
  }

  private void resume() {
    become(State.LIVE);
    pages.lateStores().admit();
    wake();
    operations.onResumed(used.getEpoch());
  }

  /** The lease is about to be lost, and its work still exists. */
  void beforeLoss() {
    if (isPaused() && hasWork()) {
      session.tenure().onWorkLost((head == null ? this : head).file.inode());
    }
  }

  /** The eager lock has lost the lease. */
  void onLost() {
    boolean paused = isPaused();
    if (paused) {
      (head == null ? this : head).forfeits.incrementAndGet();
      work.onForfeited();
      if (isTakingAnew()) {
        // Other mounts need not wait for the calls that are still to fail.
        lockd.release(new Answers(), lockdId, false);
      }
    }
    become(State.NONE);
    segments.values().stream().filter(Suspension::isPaused).forEach(each -> each.operations.lose());
    wake();
  }

  private void wake() {
    List<Runnable> tasks = List.copyOf(waiting);
    waiting.clear();
    tasks.forEach(this::afterPause);
  }

  private void become(State next) {
    Check.that(
        state != State.NONE || next == State.NONE || next == State.LIVE,
        "inode %d: %s without a lease",
        file.inode(),
        next);
    state = next;
    step++;
  }

  private Runnable ifUnchanged(Runnable task) {
    int before = step;
    return () -> {
      if (step == before) {
        task.run();
      }
    };
  }

  /** Hears lockd, for as long as the state stays. */
  private final class Answers implements LeaseChannel.Holder {
    private final int askedAt = step;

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
      return step == askedAt;
    }

    @Override
    public void onGranted(long lease, LeaseGrant grant) {
      if (isAwaited(lease)) {
        offered = grant;
        become(State.GRANTED);
        advance();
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
      if (code == ErrorCode.STALE_LEASE) {
        end();
      } else {
        operations.lose();
      }
    }

    @Override
    public void onReleased(long lease) {
      if (isAwaited(lease) && state == State.RELEASING) {
        become(State.ENDED);
        advance();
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
