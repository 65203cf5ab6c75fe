package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.wire.message.LeaseMode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The leases of one inode: holders, waiting requests, and a settle under way (I1, P1, P4).
 *
 * <p>A holder whose lease was cleared by force may go on reading from its memory and from its
 * kernel's pages until it hears of that. Nothing is granted until it has confirmed the end or its
 * session has ended ({@link UnacknowledgedRevocations}).
 *
 * <p>Requests are granted in the order in which they arrive, with one exception: when a shared
 * request is granted, all other waiting shared requests are granted with it. Later ones queue
 * behind the waiting writers. So each reader overtakes a writer at most once, and no request waits
 * for ever.
 *
 * <p>A snapshot holds back writers: all while it is being made ({@link SnapshotPoints}), and
 * afterwards the first one until the bytes of the file are kept ({@link PreserveBeforeWrite}).
 * Readers overtake a writer that is held back, and nobody has to release a lease for it.
 *
 * <p>Confined to the agent of its table.
 */
final class InodeLeases {
  enum State {
    /** No session holds it. */
    FREE,
    /** One or more sessions hold it shared. */
    SHARED,
    /** One session holds it exclusively. */
    EXCLUSIVE,
    /** An exclusive lease ended unclean: nothing is granted until the members are equal (P1). */
    SETTLING,
    /** The master has taken it for ever, to delete its bytes (P15). */
    CONDEMNED;

    boolean mayBecome(State next) {
      return switch (this) {
        case FREE, SHARED -> true;
        case EXCLUSIVE -> next == FREE || next == SETTLING;
        case SETTLING -> next == FREE || next == SHARED;
        case CONDEMNED -> false;
      };
    }
  }

  /** A settle that the master was asked for. Each failed try is repeated with a newer token. */
  private static final class Settle {
    final long set;
    final RetryPause repeat;
    final long beganNs;
    Token token;
    boolean asked = true;
    boolean failed;

    Settle(long set, Token token, LeaseLimits limits, long nowNs) {
      this.set = set;
      this.token = token;
      this.beganNs = nowNs;
      this.repeat = RetryPause.begun(limits.settlePauseNs(), limits.settlePauseMaxNs(), nowNs);
    }
  }

  private final long inode;
  private final LeaseLedger book;

  // Most inodes have one holder, and the table may have a hundred thousand of them.
  private final Map<Long, Lease> holders = new LinkedHashMap<>(2);
  private final ArrayDeque<Waiter> queue = new ArrayDeque<>(1);

  private final AttributeQueries queries;
  private final UnacknowledgedRevocations untold;
  private final PreserveBeforeWrite keeping;
  private State state = State.FREE;
  private Settle settle;
  private boolean recalling;

  /** Whether the inode was settled in this term, so that nothing is left of an earlier one. */
  private boolean settledOnce;

  private String lastEnd = "";

  InodeLeases(long inode, LeaseLedger book) {
    this.inode = inode;
    this.book = book;
    this.queries = new AttributeQueries(inode, book);
    this.untold = new UnacknowledgedRevocations(inode, book);
    this.keeping = new PreserveBeforeWrite(inode, book);
  }

  long inode() {
    return inode;
  }

  State state() {
    return state;
  }

  Collection<Lease> holders() {
    return holders.values();
  }

  Collection<Waiter> queue() {
    return queue;
  }

  String lastEnd() {
    return lastEnd;
  }

  /** The token of the settle under way. Only while SETTLING. */
  Token settleToken() {
    return settle.token;
  }

  /** Whether a settle has just begun, and has not failed. A sweep waits for it. */
  boolean isSettlingFirst(long nowNs) {
    return settle != null
        && !settle.failed
        && nowNs - settle.beganNs < book.limits.settlePauseMaxNs();
  }

  /** Whether something may change here when time passes. */
  boolean isRestless() {
    return !queue.isEmpty()
        || settle != null
        || !queries.isEmpty()
        || !untold.isEmpty()
        || keeping.isPending()
        || isWrittenInFrozen()
        || hasTainted();
  }

  private boolean hasTainted() {
    for (Lease held : holders.values()) {
      if (held.tainted) {
        return true;
      }
    }
    return false;
  }

  long stamp(long session, long lease, long epoch) {
    return isHeldBy(session, lease) ? holders.get(session).stamp(epoch) : epoch;
  }

  /** Whether a session can still write the file, although its set is to be frozen. */
  private boolean isWrittenInFrozen() {
    Lease writer = sizeOwner();
    return writer != null && book.cuts.isFrozen(writer.set);
  }

  /** Whether the bytes of the file may still change, although its set is to be frozen. */
  boolean delaysFreeze() {
    boolean settling = settle != null && book.cuts.isFrozen(settle.set);
    return isWrittenInFrozen() || settling;
  }

  /** Whether the table can drop this object without losing anything. */
  boolean isForgettable() {
    boolean settled = state == State.FREE || state == State.CONDEMNED;
    return settled && holders.isEmpty() && !isRestless();
  }

  boolean isInUse() {
    return !holders.isEmpty() || !untold.isEmpty();
  }

  boolean isHeldBy(long session, long lease) {
    Lease held = holders.get(session);
    return held != null && held.id == lease;
  }

  void onAcquire(LeaseRequest asked, long nowNs) {
    Lease held = holders.get(asked.session());
    if (held != null && held.id == asked.lease()) {
      RareBranch.LEASE_GRANTED_AGAIN.reach();
      grantAgain(held, asked);
      return;
    }
    if (state == State.CONDEMNED) {
      refuse(asked, ErrorCode.OBJECT_DELETED, "the inode is being collected");
      return;
    }
    Waiter waiting = waiterOf(asked.session());
    if (waiting != null && waiting.lease == asked.lease() && waiting.mode == asked.mode()) {
      waiting.extend(asked.deadlineNs());
      return;
    }
    if (isOvertaken(asked, held, waiting)) {
      RareBranch.LEASE_REQUEST_OVERTAKEN.reach();
      refuse(asked, ErrorCode.STALE_LEASE, "a newer id than " + asked.lease() + " was seen");
      return;
    }
    if (waiting != null) {
      withdraw(waiting, "lease " + asked.lease() + " took its place");
      book.remember(waiting.session, inode, waiting.lease, nowNs);
    }
    enqueue(new Waiter(asked, nowNs), nowNs);
  }

  /** Repeats the answer to the holder, and the recall, which may have been lost. */
  private void grantAgain(Lease held, LeaseRequest asked) {
    if (held.mode != asked.mode()) {
      refuse(asked, ErrorCode.BAD_REQUEST, "lease " + held.id + " is " + held.mode);
      return;
    }
    emitGrant(held);
    if (held.wanted() != null) {
      emitRecall(held);
    }
  }

  /** P4: whether this lease id has ended already, or the session has used a higher one. */
  private boolean isOvertaken(LeaseRequest asked, Lease held, Waiter waiting) {
    long lease = asked.lease();
    return lease <= book.lastEnded(asked.session(), inode)
        || (held != null && lease < held.id)
        || (waiting != null && lease <= waiting.lease);
  }

  /** Grants the lease only if no session must release one and this one has none here. */
  void onRide(LeaseRequest asked, long nowNs) {
    Lease held = holders.get(asked.session());
    if (held != null && held.id == asked.lease()) {
      grantAgain(held, asked);
      return;
    }
    Waiter waiter = new Waiter(asked, nowNs);
    boolean free = state == State.FREE || state == State.SHARED;
    boolean alone = held == null && queue.isEmpty() && !mustWait(waiter) && !isUnswept(asked.set());
    if (free
        && alone
        && !isHeldBack(waiter)
        && book.mayQueue(asked.session())
        && !isOvertaken(asked, null, null)) {
      enqueue(waiter, nowNs);
    } else {
      refuse(asked, ErrorCode.BUSY, "no lease rides along");
    }
  }

  /** The master wants to take the inode for ever. It waits like any writer. */
  void onCondemn(LeaseRequest asked, long nowNs) {
    enqueue(new Waiter(asked, nowNs), nowNs);
  }

  private void enqueue(Waiter waiter, long nowNs) {
    if (queue.size() >= book.limits.waitersPerInodeMax() || !book.mayQueue(waiter.session)) {
      String reason =
          book.mayQueue(waiter.session)
              ? queue.size() + " wait for this inode already"
              : "the master has as many leases as its heap allows";
      emitRefusal(waiter, ErrorCode.BUSY, reason);
      return;
    }
    if (book.rules.overtakes() && holders.containsKey(waiter.session)) {
      queue.addFirst(waiter);
    } else {
      queue.add(waiter);
    }
    book.countWaiters(waiter.session, 1);
    if (!waiter.isMaster()) {
      book.link(waiter.session, inode);
    }
    pump(nowNs);
  }

  void onRelease(long session, long lease, boolean clean, String reason, long nowNs) {
    book.remember(session, inode, lease, nowNs);
    untold.onKnown(session, lease);
    Waiter waiting = waiterOf(session);
    if (waiting != null && waiting.lease <= lease) {
      withdraw(waiting, "released before it was granted");
    }
    if (isHeldBy(session, lease) && book.rules.endsByRelease(session, inode, lease)) {
      end(holders.get(session), clean, reason, nowNs);
    }
    maybeUnlink(session);
    pump(nowNs);
  }

  /**
   * Ends by force the leases of this session (0 = of all) that are at least this old.
   *
   * @param cleared receives each of them before it ends
   */
  void onClear(long session, long ageNs, Consumer<Lease> cleared, long nowNs) {
    for (Lease held : List.copyOf(holders.values())) {
      boolean meant = session == 0 || held.session == session;
      if (meant && nowNs - held.grantedNs >= ageNs) {
        RareBranch.LEASE_CLEARED_BY_FORCE.reach();
        cleared.accept(held);
        end(held, false, "cleared by force, of session " + held.session, nowNs);
        untold.add(held.session, held.id, nowNs);
      }
    }
    pump(nowNs);
  }

  void onSessionEnded(long session, String reason, long nowNs) {
    untold.forget(session);
    Waiter waiting = waiterOf(session);
    if (waiting != null) {
      RareBranch.LEASE_WAITER_LOST_SESSION.reach();
      dequeue(waiting, ErrorCode.SESSION_ENDED, reason);
    }
    Lease held = holders.get(session);
    if (held != null) {
      end(held, false, reason, nowNs);
    }
    maybeUnlink(session);
    pump(nowNs);
  }

  /** Takes over a lease that an earlier lockd granted (P5). False if that is not possible. */
  boolean onReclaim(long session, ReclaimedLease item, long nowNs) {

    Waiter lease = new Waiter(item.asRequest(session), nowNs);
    boolean free = state == State.FREE || state == State.SHARED;
    if (!free || holders.containsKey(session) || isBlocked(lease)) {
      return false;
    }
    Waiter waiting = waiterOf(session);
    if (waiting != null && waiting.lease <= item.lease()) {
      removeFromQueue(waiting);
    }
    hold(lease, item.token(), nowNs);
    if (waiting != null && waiting.lease == item.lease()) {
      emitGrant(holders.get(session));
    }
    return true;
  }

  /** The members may differ. The file is settled now, or when its writer has released it (P1). */
  void onUnsettled(long set, String reason, long nowNs) {
    holders.values().forEach(held -> held.tainted = book.rules.sizes().taintsHolders());
    if (state == State.FREE || state == State.SHARED) {
      startSettle(set, reason, nowNs);
    }
    pump(nowNs);
  }

  void onSettled(Token token, boolean done, long nowNs) {
    if (settle == null || !settle.token.equals(token)) {
      return;
    }
    settle.asked = false;
    if (!done) {
      settle.failed = true;
      return;
    }
    settle = null;
    settledOnce = true;
    become(holders.isEmpty() ? State.FREE : State.SHARED, "settled");
    book.emit(new LeaseEffect.SizeOwner(inode, LeaseEffect.SizeOwner.MASTER));
    queries.answerAll();
    pump(nowNs);
  }

  /** The set of the file is to be frozen: its writer must release the lease at once. */
  void onFreeze(long nowNs) {
    if (isWrittenInFrozen()) {
      // An earlier recall let the holder go on for a while, so it gets another one.
      sizeOwner().forgetRecall();
      pump(nowNs);
    }
  }

  /** The master's answer to {@link LeaseEffect.AskKeep}. */
  void onKept(Token token, ErrorCode code, long nowNs) {
    if (!keeping.isAnswer(token)) {
      return;
    }
    if (code.isOk()) {
      keeping.onKept();
    } else if (code == ErrorCode.NO_SPACE || code == ErrorCode.CORRUPT) {
      RareBranch.KEEPING_REFUSES_WRITER.reach();
      keeping.giveUp();
      // Mounts repeat a request that is refused with CORRUPT.
      ErrorCode told = code == ErrorCode.CORRUPT ? ErrorCode.IO_ERROR : code;
      for (Waiter waiter : List.copyOf(queue)) {
        if (waiter.writesFile()) {
          dequeue(waiter, told, "the file cannot be kept for a snapshot");
        }
      }
    } else {
      keeping.onFailed();
    }
    pump(nowNs);
  }

  void onSettleAttributes(long request, long session, long set, long deadlineNs, long nowNs) {
    maybeSettleFirst(set, nowNs);
    Lease owner = sizeOwner();
    boolean wait = state == State.SETTLING || (owner != null && owner.session != session);
    if (!wait) {
      book.emit(new LeaseEffect.AnswerAttributes(request, ErrorCode.OK));
      return;
    }
    queries.add(request, deadlineNs);
    if (owner != null) {
      queries.maybeAsk(owner, nowNs);
    }
  }

  void onAnswerQuery(long session, long lease, long query, long nowNs) {
    Lease owner = sizeOwner();
    if (owner != null && owner.session == session && owner.id == lease) {
      queries.onAnswer(owner, query, nowNs);
    }
  }

  void onTick(long nowNs) {
    List<Waiter> expired = new ArrayList<>();
    for (Waiter waiter : queue) {
      if (waiter.isExpired(nowNs)) {
        RareBranch.LEASE_WAIT_EXPIRED.reach();
        expired.add(waiter);
      }
    }
    expired.forEach(w -> dequeue(w, ErrorCode.LEASE_TIMEOUT, "others hold or await it"));
    queries.onTick(sizeOwner(), nowNs);
    untold.onTick(nowNs);
    if (settle != null && !settle.asked && settle.repeat.tryRepeat(nowNs)) {
      RareBranch.SETTLING_WITH_NEWER_TOKEN.reach();
      // A newer token each time: the failed try may have sealed some members with the last one.
      settle.token = book.nextToken();
      settle.asked = true;
      book.emit(new LeaseEffect.AskSettle(inode, settle.set, settle.token));
    }
    keeping.onTick(queue.stream().anyMatch(Waiter::writesFile), nowNs);
    pump(nowNs);
    repeatRecalls(nowNs);
  }

  private void repeatRecalls(long nowNs) {
    if (!recalling) {
      return;
    }
    for (Lease held : holders.values()) {
      if (held.isRecallDue(nowNs)) {
        emitRecall(held);
        if (nowNs - held.recalledNs() >= book.limits.recallLimitNs()) {
          RareBranch.LEASE_RECALLED_IN_VAIN.reach();
          book.emit(
              new LeaseEffect.AskEndSession(
                  held.session, held + " on inode " + inode + " was recalled in vain"));
        }
      }
    }
  }

  /** Grants what can be granted, and recalls what conflicts with the first waiting request. */
  void pump(long nowNs) {
    if (!book.isGranting() || state == State.SETTLING) {
      return;
    }
    if (!queue.isEmpty() && maybeSettleFirst(queue.peekFirst().set, nowNs)) {
      return;
    }
    Waiter head = queue.peekFirst();
    while (head != null && !isHeldBack(head) && !mustWait(head)) {
      grant(head, nowNs);
      if (head.mode == LeaseMode.SHARED) {
        grantReaders(nowNs);
      }
      head = queue.peekFirst();
    }
    if (head != null && isHeldBack(head) && !awaitsReclaimed(head)) {
      if (!isFrozen(head)) {
        keeping.maybeAsk(head.set, nowNs);
      }
      grantReaders(nowNs);
      head = null;
    }
    recallFor(head, nowNs);
  }

  /** Whether this writer waits because of a snapshot, whatever others hold. */
  private boolean isHeldBack(Waiter waiter) {
    return waiter.writesFile() && (isFrozen(waiter) || keeping.isNeeded(waiter.set));
  }

  /** The bytes are kept only while nobody can write, so a reclaimed lease has to end first. */
  private boolean awaitsReclaimed(Waiter waiter) {
    return state == State.EXCLUSIVE && isHeldBack(waiter) && !isFrozen(waiter);
  }

  /** A freeze may wait for a file whose holder needs a segment to finish its call (P26). */
  private boolean isFrozen(Waiter writer) {
    if (writer.segment && book.cuts.isAwaited()) {
      RareBranch.SEGMENT_GRANTED_IN_FREEZE.reach();
      return false;
    }
    return book.cuts.isFrozen(writer.set);
  }

  /**
   * Starts a settle if the replica set of the inode was away when this term began. Until then the
   * members may differ, and the master may not know the size.
   */
  private boolean maybeSettleFirst(long set, long nowNs) {
    boolean first = isUnswept(set);
    if (first) {
      RareBranch.LEASE_IN_UNSWEPT_SET.reach();
      startSettle(set, "its set was away when this term began", nowNs);
    }
    return first;
  }

  private boolean isUnswept(long set) {
    boolean free = (state == State.FREE || state == State.SHARED) && !settledOnce;
    return free && book.unswept().contains(set);
  }

  private void grantReaders(long nowNs) {
    for (Waiter waiter : List.copyOf(queue)) {
      if (waiter.mode == LeaseMode.SHARED && !mustWait(waiter)) {
        grant(waiter, nowNs);
      }
    }
  }

  /** Holders that were cleared by force must first confirm that they know it. */
  private boolean mustWait(Waiter waiter) {
    return !untold.isEmpty() || isBlocked(waiter);
  }

  /** I1: whether a held lease conflicts with a request. */
  private boolean conflicts(Lease held, Waiter waiter) {
    if (held.session == waiter.session) {
      return book.rules.ownConflicts(held.mode, waiter.mode);
    }
    return held.mode == LeaseMode.EXCLUSIVE || waiter.mode == LeaseMode.EXCLUSIVE;
  }

  /** P1: whether the members may differ after this end of a lease. */
  static boolean mustSettle(LeaseMode mode, boolean clean, long set) {
    return mode == LeaseMode.EXCLUSIVE && !clean && set != 0;
  }

  private boolean isBlocked(Waiter waiter) {
    if (waiter.mode == LeaseMode.SHARED && state == State.SHARED) {
      Lease own = holders.get(waiter.session);
      return own != null && conflicts(own, waiter);
    }
    for (Lease held : holders.values()) {
      if (conflicts(held, waiter)) {
        return true;
      }
    }
    return false;
  }

  private void grant(Waiter waiter, long nowNs) {
    removeFromQueue(waiter);
    if (waiter.isMaster()) {
      condemn(waiter);
      return;
    }
    Lease old = holders.remove(waiter.session);
    if (old != null) {
      book.remember(old.session, inode, old.id, nowNs);
      book.countLeases(-1, !holders.isEmpty());
      lastEnd = "upgraded by session " + old.session;
      if (old.mode == LeaseMode.EXCLUSIVE) {
        become(State.FREE, lastEnd);
      }
    }
    boolean exclusive = waiter.mode == LeaseMode.EXCLUSIVE;
    hold(waiter, exclusive ? book.nextToken() : Token.NONE, nowNs);
    if (exclusive && waiter.set != 0) {
      keeping.onGranted(waiter.set);
    }
    emitGrant(holders.get(waiter.session));
  }

  private void hold(Waiter waiter, Token token, long nowNs) {
    Lease lease = new Lease(waiter, token, nowNs);
    holders.put(waiter.session, lease);
    book.countLeases(1, holders.size() > 1);
    book.link(waiter.session, inode);
    book.rules.onGranted(waiter.session, inode, waiter.lease, waiter.mode);
    boolean exclusive = waiter.mode == LeaseMode.EXCLUSIVE;
    become(exclusive ? State.EXCLUSIVE : State.SHARED, "granted " + lease);
    if (exclusive && waiter.set != 0) {
      book.emit(new LeaseEffect.SizeOwner(inode, waiter.session));
    }
  }

  private void condemn(Waiter master) {
    become(State.CONDEMNED, "condemned");
    keeping.giveUp();
    book.emit(new LeaseEffect.AnswerCondemn(master.lease, ErrorCode.OK, book.nextToken()));
    for (Waiter waiter : List.copyOf(queue)) {
      dequeue(waiter, ErrorCode.OBJECT_DELETED, "the inode is being collected");
    }
  }

  private void recallFor(Waiter head, long nowNs) {
    boolean frozen = isWrittenInFrozen();
    boolean due = head != null || frozen || hasTainted();
    if (!due && !recalling) {
      return;
    }
    recalling = due;
    for (Lease held : holders.values()) {
      boolean conflicts = head != null && (conflicts(held, head) || awaitsReclaimed(head));
      if (!conflicts && !frozen && !held.tainted) {
        held.forgetRecall();
        continue;
      }
      LeaseMode wanted = conflicts ? head.mode : LeaseMode.SHARED;
      if (held.wanted() != wanted) {
        held.recall(wanted, book.limits, nowNs);
        emitRecall(held);
      }
    }
  }

  private void emitRecall(Lease held) {
    book.emit(
        isWrittenInFrozen()
            ? new LeaseEffect.RecallNow(held.session, inode, held.id, held.wanted())
            : new LeaseEffect.Recall(held.session, inode, held.id, held.wanted()));
  }

  /** Every end of a granted lease passes through here, except an upgrade. */
  private void end(Lease lease, boolean clean, String reason, long nowNs) {
    holders.remove(lease.session);
    book.remember(lease.session, inode, lease.id, nowNs);
    book.countLeases(-1, !holders.isEmpty());
    maybeUnlink(lease.session);
    if (lease.mode == LeaseMode.SHARED) {
      lastEnd = reason;
      if (holders.isEmpty() && state == State.SHARED) {
        become(State.FREE, reason);
      }
      return;
    }
    if (mustSettle(lease.mode, clean && !lease.tainted, lease.set)) {
      startSettle(lease.set, reason, nowNs);
      return;
    }
    lastEnd = reason;
    become(State.FREE, reason);
    if (lease.set != 0) {
      book.emit(new LeaseEffect.SizeOwner(inode, LeaseEffect.SizeOwner.MASTER));
    }
    queries.answerAll();
  }

  private void startSettle(long set, String reason, long nowNs) {
    lastEnd = reason;
    become(State.SETTLING, reason);
    queries.forgetHolder();
    settle = new Settle(set, book.nextToken(), book.limits, nowNs);
    book.emit(new LeaseEffect.SizeOwner(inode, LeaseEffect.SizeOwner.UNSETTLED));
    book.emit(new LeaseEffect.AskSettle(inode, set, settle.token));
  }

  private void become(State next, String reason) {
    Check.that(state.mayBecome(next), "inode %d: %s -> %s: %s", inode, state, next, reason);
    state = next;
  }

  /** The exclusive holder, which alone knows the size and times of this file, or null. */
  private Lease sizeOwner() {
    if (state != State.EXCLUSIVE) {
      return null;
    }
    Lease holder = holders.values().iterator().next();
    return holder.set == 0 ? null : holder;
  }

  private Waiter waiterOf(long session) {
    for (Waiter waiter : queue) {
      if (waiter.session == session && !waiter.isMaster()) {
        return waiter;
      }
    }
    return null;
  }

  /** The session no longer wants this lease: it has released it, or asked for a newer one. */
  private void withdraw(Waiter waiter, String reason) {
    RareBranch.LEASE_RELEASED_BEFORE_GRANT.reach();
    dequeue(waiter, ErrorCode.STALE_LEASE, reason);
  }

  private void dequeue(Waiter waiter, ErrorCode code, String reason) {
    removeFromQueue(waiter);
    emitRefusal(waiter, code, reason);
  }

  private void removeFromQueue(Waiter waiter) {
    Iterator<Waiter> each = queue.iterator();
    while (each.hasNext()) {
      if (each.next() == waiter) {
        each.remove();
        book.countWaiters(waiter.session, -1);
        maybeUnlink(waiter.session);
        return;
      }
    }
    throw Check.unreachable("lease %d of session %d does not wait", waiter.lease, waiter.session);
  }

  private void maybeUnlink(long session) {
    if (!holders.containsKey(session) && waiterOf(session) == null && !untold.contains(session)) {
      book.unlink(session, inode);
    }
  }

  private void emitGrant(Lease lease) {
    book.emit(
        new LeaseEffect.Grant(lease.session, inode, lease.id, lease.mode, lease.token, lease.set));
  }

  private void emitRefusal(Waiter waiter, ErrorCode code, String reason) {
    book.emit(
        waiter.isMaster()
            ? new LeaseEffect.AnswerCondemn(waiter.lease, code, Token.NONE)
            : new LeaseEffect.Refuse(waiter.session, inode, waiter.lease, code, reason));
  }

  private void refuse(LeaseRequest asked, ErrorCode code, String reason) {
    book.emit(new LeaseEffect.Refuse(asked.session(), inode, asked.lease(), code, reason));
  }
}
