package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.wire.message.LeaseMode;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * All leases on inodes that one lockd has granted, as a pure state machine. Each input is one
 * transition and returns its effects in order.
 *
 * <p>A table lives for one term. It keeps I1 (one exclusive holder, tokens rise), P1 (no grant
 * between an unclean end and its settling), P4 (an ended id is never granted again) and P5 (no new
 * grant during the grace period, and none at all to an ended session). The table repeats its
 * questions to others with growing pauses until they are answered. A waiting request is answered by
 * its deadline at the latest.
 *
 * <p>Confined to the {@code lockd} agent.
 */
public final class LeaseTable {
  private record GraceAsker(long request, long inode, long session, long set, long deadlineNs) {}

  private final LeaseLedger book;
  private final Map<Long, InodeLeases> inodes = new LinkedHashMap<>();

  /** Inodes that may change when time passes. A tick looks only at these. */
  private final Set<InodeLeases> restless = new LinkedHashSet<>();

  private final Set<Long> condemned = new LinkedHashSet<>();
  private final ArrayDeque<GraceAsker> graceAskers = new ArrayDeque<>();
  private TermPhase phase = TermPhase.STARTING;
  private final GracePeriod grace = new GracePeriod();

  /** Sessions that are open: they may hold and request leases. */
  private final Set<Long> openSessions = new LinkedHashSet<>();

  /** Sessions that ended in this term, oldest first. A dropped one is unknown, not open. */
  private final Set<Long> endedSessions = new LinkedHashSet<>();

  private final OrphanSweep sweep;

  /**
   * @param rules tests and reproductions use other decisions than production
   */
  public LeaseTable(LeaseLimits limits, LeaseRules rules) {
    this.book = new LeaseLedger(rules, limits);
    this.sweep = new OrphanSweep(book, inodes.values(), restless);
  }

  /** Sets for which sessions the grace period goes on after its time, until they report or end. */
  public void awaitReports(LongPredicate sessions) {
    grace.awaitReports(sessions);
  }

  public TermPhase phase() {
    return phase;
  }

  public boolean isServing() {
    return phase == TermPhase.SERVING;
  }

  /** Whether all that earlier terms left is settled, so that the master's sizes are right. */
  public boolean isSwept() {
    return isServing() && book.unswept().isEmpty();
  }

  /** The number of granted leases. */
  public int leases() {
    return book.leases();
  }

  /** Whether each further request is refused, because the table is at its limits. */
  public boolean isFull() {
    return book.isFull();
  }

  /** The number of waiting requests. */
  public int waiters() {
    return book.waiters();
  }

  /**
   * The master has logged the start of this lockd.
   *
   * @param sessions the open sessions in the master's log
   */
  public List<LeaseEffect> onStarted(long term, Collection<Long> sessions, long nowNs) {
    book.begin(term);
    openSessions.addAll(sessions);
    grace.begin(sessions, nowNs + book.limits.graceNs());
    become(TermPhase.GRACE, "term " + term);
    return finish(nowNs);
  }

  /**
   * Whether this table knows if the session is open or ended. If not, the owner of the table must
   * ask the master and call {@link #onSessionOpened} before it passes on a request of that session.
   */
  public boolean isKnown(long session) {
    return openSessions.contains(session) || endedSessions.contains(session);
  }

  /** Whether this session is open, as far as this table knows. */
  public boolean isOpen(long session) {
    return openSessions.contains(session);
  }

  /** The master says that this session is open. Ignored if it is known to have ended since. */
  public List<LeaseEffect> onSessionOpened(long session, long nowNs) {
    requireStarted();
    if (!endedSessions.contains(session)) {
      openSessions.add(session);
    }
    return finish(nowNs);
  }

  public List<LeaseEffect> onAcquire(LeaseRequest asked, long nowNs) {
    requireStarted();
    if (isRefused(asked.session())) {
      refuse(asked, ErrorCode.SESSION_ENDED, "session " + asked.session() + " is not open");
    } else if (condemned.contains(asked.inode())) {
      refuse(asked, ErrorCode.OBJECT_DELETED, "the inode is being collected");
    } else {
      on(asked.inode(), leases -> leases.onAcquire(asked, nowNs));
    }
    return finish(nowNs);
  }

  /**
   * A request for a lease that would be sent along with another answer of the master. It is granted
   * at once, or refused with BUSY as if it had never been made.
   */
  public List<LeaseEffect> onRide(LeaseRequest asked, long nowNs) {
    requireStarted();
    boolean may = !isRefused(asked.session()) && !condemned.contains(asked.inode());
    if (may && isServing()) {
      on(asked.inode(), leases -> leases.onRide(asked, nowNs));
    } else {
      refuse(asked, ErrorCode.BUSY, "no lease rides along");
    }
    return finish(nowNs);
  }

  /** Ends a granted lease or a waiting request. An unknown id is remembered as ended (P4). */
  public List<LeaseEffect> onRelease(
      long session, long inode, long lease, boolean clean, long nowNs) {
    requireStarted();
    if (!isRefused(session)) {
      String reason = (clean ? "released by session " : "released unclean by session ") + session;
      on(inode, leases -> leases.onRelease(session, lease, clean, reason, nowNs));
    }
    return finish(nowNs);
  }

  /** The client does not know this lease. It may have written under it, so the end is unclean. */
  public List<LeaseEffect> onRecallNotMine(long session, long inode, long lease, long nowNs) {
    requireStarted();
    if (!isRefused(session) && book.rules.endsIfUnknown()) {
      String reason = "not known to session " + session;
      on(inode, leases -> leases.onRelease(session, lease, false, reason, nowNs));
    }
    return finish(nowNs);
  }

  /**
   * A session reports the leases that it holds from an earlier lockd (P5). Answered by {@link
   * LeaseEffect.AnswerReclaim}. A refused lease has ended unclean.
   *
   * @param last whether the session has now reported all its leases
   */
  public List<LeaseEffect> onReclaim(
      long session, List<ReclaimedLease> items, boolean last, long nowNs) {
    requireStarted();
    List<Long> refused = new ArrayList<>();
    boolean inTime = phase == TermPhase.GRACE && grace.expects(session);
    for (ReclaimedLease item : items) {
      if (!isRefused(session)) {
        on(item.inode(), leases -> onReclaim(leases, session, item, inTime, refused, nowNs));
      } else {
        refused.add(item.inode());
      }
    }
    if (last) {
      grace.forget(session);
    }
    book.emit(new LeaseEffect.AnswerReclaim(session, List.copyOf(refused)));
    return finish(nowNs);
  }

  private void onReclaim(
      InodeLeases leases,
      long session,
      ReclaimedLease item,
      boolean inTime,
      List<Long> refused,
      long nowNs) {
    if (leases.isHeldBy(session, item.lease())) {
      RareBranch.LEASE_RECLAIMED_TWICE.reach();
      return;
    }
    if (item.lease() <= book.lastEnded(session, item.inode())) {
      // The release arrived before the reclaim, or this repeats a reclaim that was refused.
      refused.add(item.inode());
      return;
    }
    boolean former = item.token().term() < book.term();
    if (inTime && former && leases.onReclaim(session, item, nowNs)) {
      return;
    }
    refused.add(item.inode());
    book.remember(session, item.inode(), item.lease(), nowNs);
    if (InodeLeases.mustSettle(item.mode(), false, item.set())) {
      leases.onUnsettled(item.set(), "lost by session " + session, nowNs);
    }
  }

  /**
   * The master's log has ended the session (P5). All leases that it still held end unclean, because
   * a lease ends clean only when its holder releases it.
   *
   * @param clean whether the client itself closed the session
   */
  public List<LeaseEffect> onSessionEnded(long session, boolean clean, long nowNs) {
    requireStarted();
    openSessions.remove(session);
    grace.forget(session);
    endedSessions.add(session);
    if (endedSessions.size() > book.limits.endedMax()) {
      endedSessions.remove(endedSessions.iterator().next());
    }
    String reason = "session " + session + (clean ? " was closed" : " was ended");
    for (long inode : book.inodesOf(session)) {
      on(inode, leases -> leases.onSessionEnded(session, reason, nowNs));
    }
    book.forgetEndsOf(session);
    if (!clean) {
      // Leases that it released clean may have left dirty marks that only it would have cleared.
      sweep.request();
    }
    return finish(nowNs);
  }

  /**
   * An administrator ends leases by force. They end unclean, and their holders are told until they
   * confirm it.
   *
   * @param session whose leases to end; 0 = those of all sessions
   * @param ageNs only leases that were granted at least this long ago
   * @param cleared receives the rows of the ended leases, as they were before
   */
  public List<LeaseEffect> onClear(long session, long ageNs, List<LeaseView> cleared, long nowNs) {
    requireStarted();
    List<Long> where = session == 0 ? List.copyOf(inodes.keySet()) : book.inodesOf(session);
    for (long inode : where) {
      on(
          inode,
          leases ->
              leases.onClear(
                  session, ageNs, held -> cleared.add(LeaseView.of(leases, held, nowNs)), nowNs));
    }
    return finish(nowNs);
  }

  /** The master's answer to {@link LeaseEffect.AskSettle}. */
  public List<LeaseEffect> onSettled(long inode, Token token, boolean done, long nowNs) {
    requireStarted();
    on(inode, leases -> leases.onSettled(token, done, nowNs));
    return finish(nowNs);
  }

  /**
   * The master's answer to {@link LeaseEffect.AskSettleOrphans}. A replica set that is away does
   * not delay the others. Each of its files is settled before it is granted, until a later sweep
   * has covered that set.
   *
   * @param unswept the replica sets that were away
   */
  public List<LeaseEffect> onOrphansSettled(
      Token seal, boolean done, Set<Long> unswept, long nowNs) {
    requireStarted();
    boolean first = phase == TermPhase.SWEEPING;
    if (sweep.onAnswer(seal, done, unswept, first) && first) {
      serve(nowNs);
    }
    return finish(nowNs);
  }

  /**
   * The copies of these files may differ. Each is settled before it is granted again.
   *
   * @param force whether their leases end by force
   */
  public List<LeaseEffect> onUnsettled(
      long set, Collection<Long> files, boolean force, long nowNs) {
    requireStarted();
    for (long inode : files) {
      on(inode, leases -> leases.onUnsettled(set, "its copies may differ", nowNs));
      if (force) {
        on(inode, leases -> leases.onClear(0, 0, _ -> {}, nowNs));
      }
    }
    return finish(nowNs);
  }

  /**
   * Follows {@link #onReclaim} for an exclusive lease: all members may have restarted under it
   * (P3).
   *
   * @param reopenedEpoch of its set
   */
  public List<LeaseEffect> onReclaimedAt(
      long session, ReclaimedLease item, long grantedEpoch, long reopenedEpoch, long nowNs) {
    InodeLeases leases = inodes.get(item.inode());
    boolean tainted =
        leases != null
            && leases.isHeldBy(session, item.lease())
            && book.rules.sizes().taintsReported(grantedEpoch, reopenedEpoch);
    return tainted ? onUnsettled(item.set(), List.of(item.inode()), false, nowNs) : List.of();
  }

  /**
   * Notes the present epoch of a lease's set, and returns the epoch for its grant. A tainted lease
   * keeps its earlier one: a later one would hide from the mount that all members have restarted.
   */
  public long stampGrant(LeaseEffect.Grant grant, long epoch) {
    InodeLeases leases = inodes.get(grant.inode());
    return leases == null ? epoch : leases.stamp(grant.session(), grant.lease(), epoch);
  }

  /** The sessions that hold a lease on the inode in one of these modes. */
  public List<Long> holders(long inode, Set<LeaseMode> modes) {
    InodeLeases leases = inodes.get(inode);
    return leases == null
        ? List.of()
        : leases.holders().stream()
            .filter(held -> modes.contains(held.mode))
            .map(held -> held.session)
            .toList();
  }

  /** Whether a session holds a lease on the inode, or may still believe so. */
  public boolean isInUse(long inode) {
    InodeLeases leases = inodes.get(inode);
    return leases != null && leases.isInUse();
  }

  /**
   * The master wants to delete the bytes of the inode (P15). It waits like a writer, and then keeps
   * the inode for ever. Answered by {@link LeaseEffect.AnswerCondemn}.
   */
  public List<LeaseEffect> onCondemn(
      long request, long inode, long set, long deadlineNs, long nowNs) {
    requireStarted();
    if (condemned.contains(inode)) {
      book.emit(new LeaseEffect.AnswerCondemn(request, ErrorCode.OK, book.nextToken()));
    } else {
      LeaseRequest asked =
          new LeaseRequest(Waiter.MASTER, inode, request, LeaseMode.EXCLUSIVE, set, deadlineNs);
      on(inode, leases -> leases.onCondemn(asked, nowNs));
    }
    return finish(nowNs);
  }

  /**
   * A session asks for the attributes of this file. Answered by {@link
   * LeaseEffect.AnswerAttributes} when the master has the size and times from the exclusive holder,
   * if that is another session.
   */
  public List<LeaseEffect> onSettleAttributes(
      long request, long inode, long session, long set, long deadlineNs, long nowNs) {
    requireStarted();
    settleAttributes(new GraceAsker(request, inode, session, set, deadlineNs), nowNs);
    return finish(nowNs);
  }

  private void settleAttributes(GraceAsker asker, long nowNs) {
    InodeLeases known = inodes.get(asker.inode);
    boolean told = isServing() || (known != null && !known.holders().isEmpty());
    if (told) {
      on(
          asker.inode,
          leases ->
              leases.onSettleAttributes(
                  asker.request, asker.session, asker.set, asker.deadlineNs, nowNs));
    } else if (graceAskers.size() >= book.limits.waitersMax()) {
      book.emit(new LeaseEffect.AnswerAttributes(asker.request, ErrorCode.BUSY));
    } else {
      // The exclusive holder of the file may not have reported its lease yet.
      graceAskers.add(asker);
    }
  }

  // ---- snapshots

  /**
   * A snapshot is to be made: takes back all exclusive leases on files of these sets, and grants
   * none until {@link #onThaw}. Answered by {@link LeaseEffect.AnswerFreeze}.
   */
  public List<LeaseEffect> onFreeze(
      long request, Collection<Long> sets, long deadlineNs, long nowNs) {
    requireStarted();
    if (!isServing() || !Collections.disjoint(book.unswept(), sets) || book.cuts.isFreezing()) {
      ErrorCode code = isServing() ? ErrorCode.BUSY : ErrorCode.IN_GRACE;
      book.emit(new LeaseEffect.AnswerFreeze(request, code, List.of()));
      return finish(nowNs);
    }
    book.cuts.freeze(request, sets, deadlineNs);
    for (InodeLeases leases : List.copyOf(inodes.values())) {
      on(leases.inode(), each -> each.onFreeze(nowNs));
    }
    return finish(nowNs);
  }

  /**
   * Ends a freeze that was answered with OK, if there is one.
   *
   * @param snapshot the newest one of these sets: from now on, their older files are kept before
   *     they are written; 0 = none was made
   */
  public List<LeaseEffect> onThaw(Collection<Long> sets, long snapshot, long nowNs) {
    requireStarted();
    book.cuts.cut(sets, snapshot);
    thaw(nowNs);
    return finish(nowNs);
  }

  private void thaw(long nowNs) {
    book.cuts.thaw();
    for (InodeLeases leases : List.copyOf(restless)) {
      on(leases.inode(), each -> each.pump(nowNs));
    }
  }

  /** Answers the master when nothing can change any more in the frozen sets, or time is over. */
  private void maybeAnswerFreeze(long nowNs) {
    if (!book.cuts.isAwaited()) {
      return;
    }
    Set<Long> holders = new LinkedHashSet<>();
    boolean frozen = true;
    for (InodeLeases leases : restless) {
      if (leases.delaysFreeze()) {
        frozen = false;
        leases.holders().forEach(held -> holders.add(held.session));
        if (!book.cuts.isExpired(nowNs)) {
          return;
        }
      }
    }
    ErrorCode code = frozen ? ErrorCode.OK : ErrorCode.LEASE_TIMEOUT;
    book.emit(new LeaseEffect.AnswerFreeze(book.cuts.takeRequest(), code, List.copyOf(holders)));
    if (!frozen) {
      thaw(nowNs);
    }
  }

  /**
   * The master's answer to {@link LeaseEffect.AskKeep}.
   *
   * @param code OK = the file may be written; NO_SPACE or CORRUPT = the waiting writers fail; else
   *     try again
   */
  public List<LeaseEffect> onKept(long inode, Token token, ErrorCode code, long nowNs) {
    requireStarted();
    on(inode, leases -> leases.onKept(token, code, nowNs));
    return finish(nowNs);
  }

  public List<LeaseEffect> onAnswerQuery(
      long session, long inode, long lease, long query, long nowNs) {
    requireStarted();
    on(inode, leases -> leases.onAnswerQuery(session, lease, query, nowNs));
    return finish(nowNs);
  }

  /** To be called every few tens of milliseconds. */
  public List<LeaseEffect> onTick(long nowNs) {
    requireStarted();
    for (InodeLeases leases : List.copyOf(restless)) {
      on(leases.inode(), each -> each.onTick(nowNs));
    }
    for (GraceAsker asker : graceAskers) {
      if (nowNs - asker.deadlineNs >= 0) {
        book.emit(new LeaseEffect.AnswerAttributes(asker.request, ErrorCode.IN_GRACE));
      }
    }
    graceAskers.removeIf(asker -> nowNs - asker.deadlineNs >= 0);
    book.forgetOldEnds(nowNs);
    return finish(nowNs);
  }

  /** All rows of the inodes for which a request has waited at least {@code limitNs}. */
  public List<LeaseView> longWaits(long limitNs, long nowNs) {
    List<LeaseView> rows = new ArrayList<>();
    for (InodeLeases leases : restless) {
      boolean late = false;
      for (Waiter waiter : leases.queue()) {
        late |= nowNs - waiter.sinceNs >= limitNs;
      }
      if (late) {
        rows.addAll(LeaseView.of(leases, nowNs));
      }
    }
    return rows;
  }

  /** At most {@code max} rows. Inodes with waiting requests or a settle under way come first. */
  public List<LeaseView> rows(int max, long nowNs) {
    List<LeaseView> rows = new ArrayList<>();
    for (InodeLeases leases : restless) {
      rows.addAll(LeaseView.of(leases, nowNs));
    }
    for (InodeLeases leases : inodes.values()) {
      if (rows.size() >= max) {
        break;
      }
      if (!restless.contains(leases)) {
        rows.addAll(LeaseView.of(leases, nowNs));
      }
    }
    rows.sort(Comparator.comparingLong(LeaseView::inode));
    return rows.size() <= max ? rows : rows.subList(0, max);
  }

  /** Runs one step of one inode, and then updates what depends on its new state. */
  private void on(long inode, Consumer<InodeLeases> step) {
    InodeLeases leases = inodes.computeIfAbsent(inode, i -> new InodeLeases(i, book));
    step.accept(leases);
    if (leases.isRestless()) {
      restless.add(leases);
      return;
    }
    restless.remove(leases);
    if (!leases.isForgettable()) {
      return;
    }
    if (leases.state() == InodeLeases.State.CONDEMNED) {
      rememberCondemned(inode);
    }
    inodes.remove(inode);
  }

  private void rememberCondemned(long inode) {
    condemned.add(inode);
    if (condemned.size() > book.limits.condemnedMax()) {
      condemned.remove(condemned.iterator().next());
    }
  }

  /** Ends every transition: checks whether the grace period is over and whether a sweep is due. */
  private List<LeaseEffect> finish(long nowNs) {
    if (phase == TermPhase.GRACE && grace.tryEnd(nowNs)) {
      become(TermPhase.SWEEPING, "grace is over");
      sweep.request();
    }
    if (phase == TermPhase.SWEEPING || phase == TermPhase.SERVING) {
      sweep.maybeBegin(nowNs);
    }
    maybeAnswerFreeze(nowNs);
    return book.takeEffects();
  }

  /** No token so far is newer than this one, and all later ones are. */
  public Token newestToken() {
    return book.newestToken();
  }

  private void serve(long nowNs) {
    become(TermPhase.SERVING, "orphans are settled");
    List<GraceAsker> askers = List.copyOf(graceAskers);
    graceAskers.clear();
    askers.forEach(asker -> settleAttributes(asker, nowNs));
    for (InodeLeases leases : List.copyOf(restless)) {
      on(leases.inode(), each -> each.pump(nowNs));
    }
  }

  private void become(TermPhase next, String reason) {
    Check.that(phase.mayBecome(next), "%s -> %s: %s", phase, next, reason);
    phase = next;
    book.setGranting(next == TermPhase.SERVING);
  }

  private boolean isRefused(long session) {
    return !openSessions.contains(session);
  }

  private void requireStarted() {
    Check.that(phase != TermPhase.STARTING, "input before the start entry is logged");
  }

  private void refuse(LeaseRequest asked, ErrorCode code, String reason) {
    book.emit(new LeaseEffect.Refuse(asked.session(), asked.inode(), asked.lease(), code, reason));
  }
}
