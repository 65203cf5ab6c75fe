package io.lockstep.lockd.posix;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.LockedRanges.Piece;
import io.lockstep.core.Shares;
import io.lockstep.lockd.lease.GracePeriod;
import io.lockstep.lockd.posix.FileLockEffect.Answer;
import io.lockstep.lockd.posix.FileLockEffect.Tell;
import io.lockstep.lockd.posix.InodeLocks.Wait;
import io.lockstep.lockd.posix.LockDelegations.Delegation;
import io.lockstep.lockd.posix.LockRequest.Holder;
import io.lockstep.lockd.posix.LockRequest.Kind;
import io.lockstep.lockd.posix.LockRequest.Place;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/**
 * All file locks of one lockd, as a pure state machine. Each input is one transition and returns
 * its effects in order.
 *
 * <p>A table lives for one term. It guarantees that two owners never hold conflicting locks on a
 * byte. Each operation is executed once, even if its message arrives twice or late. A wait that was
 * answered as interrupted is never granted afterwards. A wait that would close a circle is refused,
 * at once or after the time that it names. No new lock is granted until the sessions of an earlier
 * lockd have reported their locks, or the grace period is over (P5). Nothing is decided about a
 * file that is delegated (P21).
 *
 * <p>Each session gets a share of the locks and of the waiting requests. No share refuses an
 * unlock, or a lock that a session has held before.
 *
 * <p>Confined to the agent that owns it.
 */
public final class FileLockTable {
  /** A lock or a waiting request, for {@code lock dump} and F_GETLK. Immutable. */
  public record Row(
      long inode,
      boolean flock,
      long session,
      long owner,
      long start,
      long end,
      boolean write,
      int pid,
      boolean waiting,
      long ageNs) {}

  private final FileLockLimits limits;
  private final Map<Place, InodeLocks> places = new LinkedHashMap<>();
  private final LockWaits waits;
  private final Shares<Long> bySession;
  private final AnsweredOperations operations = new AnsweredOperations();
  private final Predecessors predecessors = new Predecessors();
  private final LockUses uses = new LockUses();
  private final LockDelegations delegations = new LockDelegations();

  /** Places where a holder may be closing its file. */
  private final Set<Place> closing = new LinkedHashSet<>();

  private final GracePeriod grace = new GracePeriod();

  private List<FileLockEffect> effects = new ArrayList<>();
  private boolean granting;
  private int locks;

  public FileLockTable(FileLockLimits limits) {
    this.limits = limits;
    this.waits = new LockWaits(places, limits.waitersMax());
    this.bySession = Shares.forLoneParty(limits.locksMax());
  }

  /**
   * The term begins.
   *
   * @param sessions those that may hold locks of an earlier lockd
   */
  public List<FileLockEffect> onStarted(Collection<Long> sessions, long nowNs) {
    grace.begin(sessions, nowNs + limits.graceNs());
    uses.onStarted(sessions);
    return finish(nowNs);
  }

  /** Sets for which sessions the grace period goes on after its time, until they report or end. */
  public void awaitReports(LongPredicate sessions) {
    grace.awaitReports(sessions);
  }

  // ---- what sessions ask

  /** Executes a lock, unlock or drop request, or repeats its answer. */
  public List<FileLockEffect> onRequest(LockRequest request, long nowNs) {
    return onRequest(request, false, nowNs);
  }

  /**
   * The same. With {@code delegate}, the session then gets the delegation of the file if it can.
   */
  public List<FileLockEffect> onRequest(LockRequest request, boolean delegate, long nowNs) {
    List<FileLockEffect> recalls = recallsFor(request);
    ErrorCode before = answered(request);
    if (before != null) {
      answer(request, before);
    } else if (isInGrace(request) || !recalls.isEmpty()) {
      answer(request, ErrorCode.IN_GRACE);
      effects.addAll(recalls);
    } else {
      switch (request.kind()) {
        case READ, WRITE -> lock(request, nowNs);
        case UNLOCK -> {
          settle(request, ErrorCode.OK);
          unlock(request.place(), request.holder(), request.start(), request.end());
        }
        case DROP -> {
          settle(request, ErrorCode.OK);
          drop(request);
        }
      }
      if (delegate && answered(request) == ErrorCode.OK) {
        maybeDelegate(request, nowNs);
      }
    }
    return finish(nowNs);
  }

  /** The session has the answers to the operations from this one up to before that one. */
  public void onAnswersReceived(long session, long from, long below) {
    operations.onReceived(session, from, below);
  }

  private ErrorCode answered(LockRequest request) {
    return operations.answered(request.session(), request.operation(), request.answeredBelow());
  }

  /** Even an unlock waits until its session has reported its locks: the report could undo it. */
  private boolean isInGrace(LockRequest request) {
    return owesReport(request.session()) || (!granting && request.isLock());
  }

  private void lock(LockRequest request, long nowNs) {
    Wait waiting = waits.find(request.holder(), request.operation());
    if (waiting != null) {
      onRepeated(waiting, nowNs);
      return;
    }
    InodeLocks there = there(request.place());
    if (request.flock() && !there.has(request)) {
      // As in Linux, the old lock is freed first: two upgrades would wait for each other for ever.
      unlock(request.place(), request.holder(), 0, Long.MAX_VALUE);
      there = there(request.place());
    }
    if (there.conflict(request) == null) {
      if (!hasRoom(there, request)) {
        settle(request, ErrorCode.NO_LOCKS);
      } else {
        settle(request, ErrorCode.OK);
        take(there, request);
      }
    } else if (!request.blocking() && !there.isMaybeFree(request)) {
      settle(request, ErrorCode.WOULD_BLOCK);
    } else if (!waits.hasRoom(request.session()) || !hasRoom(there, request)) {
      settle(request, request.blocking() ? ErrorCode.NO_LOCKS : ErrorCode.WOULD_BLOCK);
    } else if (request.blocking()
        && !request.flock()
        && request.circleNs() == 0
        && waits.closesCircle(there, request)) {
      settle(request, ErrorCode.DEADLOCK);
    } else {
      long lifeNs = request.blocking() ? limits.waitLifeNs() : limits.patienceNs();
      waits.add(new Wait(request, nowNs, nowNs + lifeNs));
      effects.add(new Answer(request.session(), request.operation(), ErrorCode.OK, true));
    }
    forgetIfEmpty(request.place());
  }

  private boolean hasRoom(InodeLocks there, LockRequest request) {
    int ranges = there.size(request.holder());
    return there.has(request)
        || bySession.room(request.session()) >= limits.weight(ranges + 1) - limits.weight(ranges);
  }

  /** Changes the ranges of one holder, and counts them anew. */
  private void change(InodeLocks there, Holder holder, Runnable how) {
    int before = there.size(holder);
    how.run();
    int after = there.size(holder);
    locks += after - before;
    bySession.giveBack(holder.session(), limits.weight(before));
    bySession.take(holder.session(), limits.weight(after));
  }

  private void onRepeated(Wait wait, long nowNs) {
    LockRequest request = wait.request;
    if (request.circleNs() == 0 || !waits.closesCircle(there(request.place()), request)) {
      wait.outsideCircleNs = nowNs;
    } else if (nowNs - wait.outsideCircleNs >= request.circleNs()) {
      leave(wait);
      settle(request, ErrorCode.DEADLOCK);
      return;
    }
    if (request.blocking()) {
      wait.deadlineNs = nowNs + limits.waitLifeNs();
    }
    effects.add(new Answer(request.session(), request.operation(), ErrorCode.OK, true));
  }

  private void take(InodeLocks there, LockRequest request) {
    grant(there, request);
    // The owner may have changed an exclusive lock into a shared one.
    regrant(request.place());
  }

  private void grant(InodeLocks there, LockRequest request) {
    change(there, request.holder(), () -> there.lock(request));
    uses.onUsed(request, operations.newestPosition());
  }

  private void unlock(Place place, Holder holder, long start, long end) {
    InodeLocks there = places.get(place);
    if (there != null) {
      change(there, holder, () -> there.unlock(holder, start, end));
      regrant(place);
    }
  }

  private void drop(LockRequest request) {
    for (Wait wait : waits.of(request.holder())) {
      if (wait.request.place().equals(request.place())) {
        tell(wait, wait.request.blocking() ? ErrorCode.BAD_HANDLE : ErrorCode.WOULD_BLOCK);
      }
    }
    unlock(request.place(), request.holder(), 0, Long.MAX_VALUE);
  }

  /**
   * Ends the wait of this operation, because the program was interrupted. The answer is OK if the
   * lock was granted before. Otherwise it is INTERRUPTED, and the lock is never granted.
   */
  public List<FileLockEffect> onCancel(
      long session, long operation, long answeredBelow, long nowNs) {
    ErrorCode before = operations.answered(session, operation, answeredBelow);
    if (before != null) {
      effects.add(new Answer(session, operation, before, false));
    } else if (grace.expects(session)) {
      effects.add(new Answer(session, operation, ErrorCode.IN_GRACE, false));
    } else {
      Wait wait = waits.findInSession(session, operation);
      if (wait != null) {
        leave(wait);
      }
      operations.answer(session, operation, ErrorCode.INTERRUPTED);
      effects.add(new Answer(session, operation, ErrorCode.INTERRUPTED, false));
    }
    return finish(nowNs);
  }

  /**
   * The place of this operation in the order of execution, or the newest place of all while it
   * waits. Answers can arrive in another order, so each carries this number.
   */
  public long position(long session, long operation) {
    return operations.position(session, operation);
  }

  /** F_GETLK: the first lock that conflicts with the request, or null. */
  public Row test(LockRequest request) {
    InodeLocks there = places.get(request.place());
    InodeLocks.Conflict conflict = there == null ? null : there.conflict(request);
    if (conflict == null) {
      // Programs such as qemu take only shared locks, and keep each other out by this test.
      uses.onUsed(request, operations.newestPosition());
      return null;
    }
    return row(request.place(), conflict.holder(), conflict.piece());
  }

  /** Whether the conflicting locks may be over, because their holders have closed the file. */
  public boolean isMaybeFree(LockRequest request) {
    InodeLocks there = places.get(request.place());
    return there == null || there.isMaybeFree(request);
  }

  /**
   * This owner has closed a descriptor. If it was the last one of its open file, its locks are
   * over, but the kernel tells the mount so only after {@code close} has returned. For a short
   * time, non-blocking requests of others therefore wait for this owner instead of failing.
   */
  public void onDescriptorClosed(long session, long inode, boolean flock, long owner, long nowNs) {
    Delegation delegation = delegations.at(new Place(inode, flock));
    if (delegation != null && delegation.request.session() == session) {
      delegation.closing = true;
    }
    mayClose(new Place(inode, flock), new Holder(session, flock, owner), nowNs);
  }

  private void mayClose(Place place, Holder holder, long nowNs) {
    InodeLocks there = places.get(place);
    if (there != null) {
      there.setClosing(holder, nowNs + limits.closingNs());
      closing.add(place);
    }
  }

  /** Whether a lock request of this session would get IN_GRACE. */
  public boolean isInGrace(long session) {
    return !granting || owesReport(session);
  }

  private boolean owesReport(long session) {
    return grace.expects(session) || predecessors.await(session);
  }

  // ---- delegations

  private void maybeDelegate(LockRequest request, long nowNs) {
    InodeLocks there = places.get(request.place());
    boolean alone =
        there == null || (there.isUsedOnlyBy(request.session()) && !there.isAnyClosing(nowNs));
    // Returned locks cannot be refused, so a table that fills up stops delegating.
    if (granting && alone && !request.flock() && bySession.used() < limits.locksMax() / 2) {
      delegations.maybeGrant(request, nowNs);
      uses.onDelegated(request, operations.newestPosition());
    }
  }

  /** Whether the session holds the delegation that this operation has asked for. */
  public boolean isDelegated(long session, long inode, long operation) {
    Delegation it = delegations.at(new Place(inode, false));
    return it != null && it.request.session() == session && it.request.operation() == operation;
  }

  /** The recall that the request has to wait for, if any. Other sessions have nothing to unlock. */
  public List<FileLockEffect> recallsFor(LockRequest request) {
    Delegation it = delegations.at(request.place());
    boolean waits = it != null && (request.isLock() || it.request.session() == request.session());
    return waits ? List.of(it.recall(true)) : List.of();
  }

  /**
   * A session returns a delegation. A repeated or late report changes nothing.
   *
   * @param held all its fcntl locks on the file; null if it has never used the delegation
   */
  public List<FileLockEffect> onReturned(
      long session, long inode, long id, List<LockRequest> held, long nowNs) {
    if (isDelegated(session, inode, id)) {
      Place place = new Place(inode, false);
      Delegation returned = delegations.at(place);
      delegations.remove(place);
      if (held != null) {
        takeAway(place, session, false);
        for (LockRequest lock : held) {
          take(there(place), lock);
        }
        if (returned.closing) {
          held.forEach(lock -> mayClose(place, lock.holder(), nowNs));
        }
      }
      if (returned.cleared) {
        takeAway(place, session, true);
      }
    }
    return finish(nowNs);
  }

  // ---- sessions

  /**
   * A session reports the locks that it holds from an earlier lockd (P5), or from a predecessor
   * (P17).
   *
   * @param last whether it has now reported all of them
   * @return the locks that are lost: others hold them, or the grace period is over
   */
  public List<LockRequest> onReclaim(
      long session, List<LockRequest> told, boolean last, long nowNs) {
    return reclaim(session, told, last, _ -> grace.expects(session), nowNs);
  }

  /**
   * The same for a reclaiming session (P32). It gets the locks that no other mount has used since.
   *
   * @param expired the session that has held them
   * @param own the sessions of its mount
   */
  public List<LockRequest> onClaim(
      long session, long expired, Set<Long> own, List<LockRequest> told, boolean last, long nowNs) {
    List<LockRequest> contested = uses.contested(told, uses.endOf(expired), own);
    return reclaim(session, told, last, item -> !contested.contains(item), nowNs);
  }

  /**
   * Those of these released locks that another mount may have used since.
   *
   * @param position before their release; empty if that was in an earlier term. As long as {@code
   *     holder} was open, others could not miss what it had written under them
   */
  public List<LockRequest> usedSince(
      OptionalLong position, long holder, Set<Long> own, List<LockRequest> released) {
    boolean wholeTerm = position.isEmpty() && uses.endOf(holder).isPresent();
    return uses.contested(released, wholeTerm ? OptionalLong.of(0) : position, own);
  }

  private List<LockRequest> reclaim(
      long session,
      List<LockRequest> told,
      boolean last,
      Predicate<LockRequest> inTime,
      long nowNs) {
    List<LockRequest> refused = new ArrayList<>();
    for (LockRequest item : told) {
      InodeLocks there = there(item.place());
      // A new mount reports to a lockd that it has used, which may be changing this lock's mode.
      boolean held = there.covers(item.holder(), item);
      // Mounts cannot have held more. During a handover, their locks count twice.
      boolean plausible = bySession.used() < 2 * bySession.capacity();
      boolean free = inTime.test(item) && there.conflict(item) == null && plausible;
      if (!held && (free || predecessors.hold(there, item))) {
        take(there, item);
        // The holder may have closed a descriptor just before, and only the earlier lockd knew.
        mayClose(item.place(), item.holder(), nowNs);
      } else if (!held) {
        refused.add(item);
      }
      forgetIfEmpty(item.place());
    }
    if (last) {
      grace.forget(session);
      uses.onReported(session);
      predecessors.take(session).forEach(former -> takeAway(former, false));
    }
    return refused;
  }

  /** The session has ended: frees its locks and drops its waiting requests. */
  public List<FileLockEffect> onSessionEnded(long session, long nowNs) {
    uses.onEnded(session, operations.newestPosition());
    forgetRequests(session);
    takeAway(session, false);
    predecessors.take(session).forEach(former -> takeAway(former, false));
    return finish(nowNs);
  }

  /** The session has ended, but its locks stay until the successor has reported, or ends (P17). */
  public List<FileLockEffect> onSessionReplaced(long session, long successor, long nowNs) {
    grace.onReplaced(session, successor);
    forgetRequests(session);
    boolean holdsLocks = places.values().stream().anyMatch(there -> there.isHeldBy(session));
    predecessors.onReplaced(session, successor, holdsLocks);
    return finish(nowNs);
  }

  private void forgetRequests(long session) {
    grace.forget(session);
    waits.all().stream().filter(wait -> wait.request.session() == session).forEach(this::leave);
    operations.forget(session);
    delegations.forget(session);
  }

  /** Takes all locks of a session by force, and tells the session. */
  public List<FileLockEffect> onClear(long session, long nowNs) {
    delegations.onClear(session, effects);
    takeAway(session, true);
    return finish(nowNs);
  }

  private void takeAway(long session, boolean tell) {
    for (Place place : List.copyOf(places.keySet())) {
      if (delegations.at(place) == null) {
        takeAway(place, session, tell);
      }
    }
  }

  /** Frees all locks on a file before it grants any, so that requests are served in order. */
  private void takeAway(Place place, long session, boolean tell) {
    InodeLocks there = places.get(place);
    if (there != null) {
      for (Holder holder : List.copyOf(there.held().keySet())) {
        if (holder.session() == session) {
          change(there, holder, () -> there.unlock(holder, 0, Long.MAX_VALUE));
          if (tell) {
            effects.add(
                new FileLockEffect.TellLost(
                    session,
                    place.inode(),
                    place.flock(),
                    holder.owner(),
                    operations.nextPosition()));
          }
        }
      }
      regrant(place);
    }
  }

  /** To be called every few tens of milliseconds. */
  public List<FileLockEffect> onTick(long nowNs) {
    delegations.onTick(nowNs, effects);
    for (Wait wait : waits.all()) {
      if (nowNs - wait.deadlineNs >= 0) {
        if (wait.request.blocking()) {
          // Nobody repeats the request: its program is gone, or will queue again.
          leave(wait);
        } else {
          refuse(wait);
        }
      }
    }
    for (Place place : List.copyOf(closing)) {
      InodeLocks there = places.get(place);
      if (there == null || !there.isAnyClosing(nowNs)) {
        closing.remove(place);
      }
      refuseHopeless(place);
    }
    return finish(nowNs);
  }

  private List<FileLockEffect> finish(long nowNs) {
    if (!granting && grace.tryEnd(nowNs)) {
      granting = true;
    }
    List<FileLockEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }

  // ---- waiting

  private void regrant(Place place) {
    InodeLocks there = places.get(place);
    for (Wait free = there.firstFree(); free != null; free = there.firstFree()) {
      waits.remove(free);
      tell(free, ErrorCode.OK);
      grant(there, free.request);
    }
    refuseHopeless(place);
    forgetIfEmpty(place);
  }

  /** Refuses non-blocking requests that conflict with a holder that is not closing. */
  private void refuseHopeless(Place place) {
    InodeLocks there = places.get(place);
    if (there != null) {
      there.refused().forEach(this::refuse);
    }
  }

  private void refuse(Wait wait) {
    tell(wait, ErrorCode.WOULD_BLOCK);
    forgetIfEmpty(wait.request.place());
  }

  /** Ends the wait and tells its session the result. */
  private void tell(Wait wait, ErrorCode code) {
    waits.remove(wait);
    operations.answer(wait.request.session(), wait.request.operation(), code);
    effects.add(new Tell(wait.request.session(), wait.request.operation(), code));
  }

  private void leave(Wait wait) {
    waits.remove(wait);
    forgetIfEmpty(wait.request.place());
  }

  // ---- places and answers

  private InodeLocks there(Place place) {
    return places.computeIfAbsent(place, _ -> new InodeLocks());
  }

  private void forgetIfEmpty(Place place) {
    InodeLocks there = places.get(place);
    if (there != null && there.isEmpty()) {
      places.remove(place);
    }
  }

  /** Answers the request and remembers the answer. */
  private void settle(LockRequest request, ErrorCode code) {
    operations.answer(request.session(), request.operation(), code);
    answer(request, code);
  }

  private void answer(LockRequest request, ErrorCode code) {
    effects.add(new Answer(request.session(), request.operation(), code, false));
  }

  // ---- for people

  public int locks() {
    return locks;
  }

  public int waiters() {
    return waits.size();
  }

  /** A delegation is shown as an exclusive lock on the whole file. */
  public List<Row> rows(int max, long nowNs) {
    List<Row> rows = new ArrayList<>();
    places.forEach((place, there) -> {
      if (rows.size() < max && delegations.at(place) == null) {
        there
            .held()
            .forEach((holder, ranges) ->
                ranges.pieces().stream()
                    .limit(max - rows.size())
                    .forEach(piece -> rows.add(row(place, holder, piece))));
        there.queue().forEach(wait -> rows.add(row(wait, nowNs)));
      }
    });
    for (Delegation it : delegations.all()) {
      Piece all = new Piece(0, Long.MAX_VALUE, true, it.request.pid());
      rows.add(row(it.request.place(), it.request.holder(), all));
    }
    return rows.size() <= max ? rows : rows.subList(0, max);
  }

  private static Row row(Place place, Holder holder, Piece piece) {
    return new Row(
        place.inode(),
        place.flock(),
        holder.session(),
        holder.owner(),
        piece.start(),
        piece.end(),
        piece.write(),
        piece.pid(),
        false,
        0);
  }

  private static Row row(Wait wait, long nowNs) {
    LockRequest request = wait.request;
    return new Row(
        request.inode(),
        request.flock(),
        request.session(),
        request.owner(),
        request.start(),
        request.end(),
        request.kind() == Kind.WRITE,
        request.pid(),
        true,
        nowNs - wait.sinceNs);
  }
}
