package io.lockstep.lockd.server;

import io.lockstep.core.Check;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.lockd.lease.LeaseEffect;
import io.lockstep.lockd.lease.LeaseRequest;
import io.lockstep.lockd.lease.LeaseTable;
import io.lockstep.lockd.lease.LeaseView;
import io.lockstep.lockd.lease.ReclaimedLease;
import io.lockstep.lockd.lease.TermPhase;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.AcquireLease;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.RecallNotMine;
import io.lockstep.wire.message.ReclaimLeases;
import io.lockstep.wire.message.ReleaseLease;
import io.lockstep.wire.message.ReleaseLeaseItem;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves leases on inodes, with a new lease table for each term. {@link LeaseEffects} carries out
 * the effects of the table. Between two terms there is no table. Confined to the lockd agent.
 */
final class LeaseService {
  /** Requests that clients may send. */
  static final Set<BodyCase> KINDS =
      Set.of(
          BodyCase.ACQUIRE_LEASE,
          BodyCase.RELEASE_LEASE,
          BodyCase.RELEASE_LEASES,
          BodyCase.RECLAIM_LEASES,
          BodyCase.RECALL_NOT_MINE,
          BodyCase.ANSWER_QUERY);

  private final LeaseEffects outbox;
  private final ClosedLeases closed;
  private final Clock clock;
  private final LongConsumer onTold;

  private long term;

  /** Null between two terms. */
  private LeaseTable table;

  private long lastRequest;

  /**
   * @param onTold called when a session has reported all its leases to this term
   */
  LeaseService(LeaseEffects outbox, ClosedLeases closed, Clock clock, LongConsumer onTold) {
    this.outbox = outbox;
    this.closed = closed;
    this.clock = clock;
    this.onTold = onTold;
  }

  // ---- terms and sessions

  void begin(LeaseTable newTable, long term, Collection<Long> sessions) {
    table = newTable;
    this.term = term;
    outbox.run(table.onStarted(term, sessions, nowNs()));
  }

  void end() {
    table = null;
  }

  boolean isServing() {
    return table != null;
  }

  void onTick() {
    outbox.run(table.onTick(nowNs()));
  }

  void onSessionEnded(long session, boolean clean) {
    outbox.run(table.onSessionEnded(session, clean, nowNs()));
  }

  Lockd.Summary summary() {
    return new Lockd.Summary(table.phase() == TermPhase.GRACE, table.leases());
  }

  boolean isFull() {
    return table.isFull();
  }

  /** Whether this term knows the session, open or ended. */
  boolean isKnown(long session) {
    return table.isKnown(session);
  }

  boolean isOpen(long session) {
    return table.isOpen(session);
  }

  // ---- clients

  /**
   * Serves a request of a known session.
   *
   * @param request one of {@link #KINDS}
   */
  void serve(Request request, Responder responder, long deadlineNs) {
    long session = request.getSession();
    switch (request.getBodyCase()) {
      case ACQUIRE_LEASE -> acquire(session, request.getAcquireLease(), responder, deadlineNs);
      case RELEASE_LEASE -> {
        ReleaseLease it = request.getReleaseLease();
        release(session, it.getInode(), it.getLease(), it.getClean());
        responder.ok();
      }
      case RELEASE_LEASES -> {
        for (ReleaseLeaseItem it : request.getReleaseLeases().getLeasesList()) {
          release(session, it.getInode(), it.getLease(), it.getClean());
        }
        closed.end(session, request.getReleaseLeases().getAnswers());
        responder.ok();
      }
      case RECALL_NOT_MINE -> {
        RecallNotMine it = request.getRecallNotMine();
        outbox.run(table.onRecallNotMine(session, it.getInode(), it.getLease(), nowNs()));
        responder.ok();
      }
      case ANSWER_QUERY -> {
        outbox.onAnswer(session, request.getAnswerQuery());
        responder.ok();
      }
      case RECLAIM_LEASES -> reclaim(session, request.getReclaimLeases(), responder);
      default -> throw Check.unreachable("%s is not about leases", request.getBodyCase());
    }
  }

  private void acquire(long session, AcquireLease it, Responder responder, long deadlineNs) {
    if (it.getInode() == 0 || it.getLease() <= 0 || !isMode(it.getMode())) {
      responder.fail(
          ErrorCode.BAD_REQUEST,
          "lease " + it.getLease() + " on inode " + it.getInode() + " in mode " + it.getMode());
      return;
    }
    LeaseRequest asked =
        new LeaseRequest(
            session,
            it.getInode(),
            it.getLease(),
            it.getMode(),
            it.getSet(),
            deadlineNs,
            it.getSegment());
    outbox.await(session, it.getInode(), it.getLease(), responder::reply);
    outbox.run(table.onAcquire(asked, nowNs()));
  }

  private void release(long session, long inode, long lease, boolean clean) {
    outbox.run(table.onRelease(session, inode, lease, clean, nowNs()));
  }

  private void reclaim(long session, ReclaimLeases request, Responder responder) {
    if (request.getLockdTerm() != term) {
      responder.fail(ErrorCode.CONFLICT, "this is lockd of term " + term);
      return;
    }
    if (!table.isOpen(session)) {
      // A refusal would say that the leases have ended before their session (P33).
      responder.fail(ErrorCode.SESSION_ENDED, "session " + session + " is not open");
      return;
    }
    List<ReclaimedLease> items = new ArrayList<>();
    for (ReclaimLeases.Item it : request.getLeasesList()) {
      if (!isMode(it.getMode()) || it.getInode() == 0) {
        responder.fail(ErrorCode.BAD_REQUEST, "reclaim of inode " + it.getInode());
        return;
      }
      Token token = it.getMode() == LeaseMode.EXCLUSIVE ? Convert.token(it.getToken()) : Token.NONE;
      items.add(new ReclaimedLease(it.getInode(), it.getLease(), it.getMode(), token, it.getSet()));
    }
    outbox.awaitReclaim(responder::reply);
    outbox.run(table.onReclaim(session, items, request.getLast(), nowNs()));
    for (int i = 0; i < items.size(); i++) {
      ReclaimedLease item = items.get(i);
      if (item.mode() == LeaseMode.EXCLUSIVE) {
        long grantedEpoch = request.getLeases(i).getEpoch();
        outbox.run(
            table.onReclaimedAt(
                session, item, grantedEpoch, outbox.reopenedEpochOf(item.set()), nowNs()));
      }
    }
    if (request.getLast()) {
      onTold.accept(session);
    }
  }

  // ---- the master

  /** See {@link Lockd#settleAttributes}, or with {@code stored} {@link Lockd#glimpse}. */
  void settleAttributes(
      long session,
      long inode,
      long set,
      @Nullable Attributes stored,
      long deadlineNs,
      BiConsumer<ErrorCode, @Nullable Glimpse> then) {
    UnloggedSizeQueries glimpses = outbox.glimpses();
    glimpses.onAsked(inode, stored);
    long id = nextRequest((code, _) -> then.accept(code, glimpses.onAnswered(inode, stored)));
    outbox.run(table.onSettleAttributes(id, inode, session, set, deadlineNs, nowNs()));
  }

  /** See {@link Lockd#tryGrant}. */
  void tryGrant(LeaseRequest asked, Consumer<LeaseGrant> then) {
    if (asked.lease() <= 0 || !isMode(asked.mode()) || !table.isKnown(asked.session())) {
      then.accept(LeaseGrant.getDefaultInstance());
      return;
    }
    List<LeaseEffect> effects = table.onRide(asked, nowNs());
    boolean granted = effects.stream().anyMatch(LeaseEffect.Grant.class::isInstance);
    outbox.await(
        asked.session(),
        asked.inode(),
        asked.lease(),
        reply -> {
          if (granted && Replies.code(reply) == ErrorCode.BUSY) {
            // The answer goes out without the lease, and the client does not ask for it again. It
            // is not ended here: an earlier answer to the same request may have had it.
            outbox.run(
                List.of(
                    new LeaseEffect.Recall(
                        asked.session(), asked.inode(), asked.lease(), LeaseMode.EXCLUSIVE)));
          }
          then.accept(reply.getLeaseGrant());
        });
    outbox.run(effects);
  }

  /** See {@link Lockd#releaseClosed}. */
  void releaseClosed(Collection<Long> inodes, Set<LeaseMode> modes, Runnable then) {
    Map<Long, List<Long>> bySession = new TreeMap<>();
    for (long inode : inodes) {
      for (long holder : table.holders(inode, modes)) {
        bySession.computeIfAbsent(holder, _ -> new ArrayList<>()).add(inode);
      }
    }
    closed.ask(bySession, then);
  }

  /** See {@link Lockd#condemn}. */
  void condemn(long inode, long set, long deadlineNs, Consumer<Token> then) {
    long id = nextRequest((code, token) -> then.accept(code.isOk() ? token : null));
    outbox.run(table.onCondemn(id, inode, set, deadlineNs, nowNs()));
  }

  /** See {@link Lockd#freeze}. */
  void freeze(Collection<Long> sets, long deadlineNs, Consumer<Lockd.Frozen> then) {
    lastRequest++;
    outbox.awaitFreeze(lastRequest, then);
    outbox.run(table.onFreeze(lastRequest, sets, deadlineNs, nowNs()));
  }

  void thaw(Collection<Long> sets, long snapshot) {
    outbox.run(table.onThaw(sets, snapshot, nowNs()));
  }

  /** Returns the answer of {@link Lockd#holdBack}. */
  ErrorCode holdBack(long set, Collection<Long> inodes, boolean force) {
    if (table.phase() == TermPhase.GRACE) {
      // The holders are not known yet.
      return ErrorCode.IN_GRACE;
    }
    outbox.run(table.onUnsettled(set, inodes, force, nowNs()));
    return inodes.stream().anyMatch(table::isInUse) ? ErrorCode.CONFLICT : ErrorCode.OK;
  }

  private long nextRequest(BiConsumer<ErrorCode, Token> then) {
    lastRequest++;
    outbox.await(lastRequest, then);
    return lastRequest;
  }

  // ---- people

  /** Granted leases and waiting requests of one volume; 0 = of all volumes. */
  List<LeaseView> rows(long volume, int max) {
    return table.rows(max, nowNs()).stream()
        .filter(
            row -> volume == 0 || row.session() == 0 || outbox.isOfVolume(row.session(), volume))
        .toList();
  }

  List<LeaseView> longWaits(long limitNs) {
    return table.longWaits(limitNs, nowNs());
  }

  /** Ends leases by force and returns their rows. */
  List<LeaseView> clear(long session, long ageNs) {
    List<LeaseView> cleared = new ArrayList<>();
    outbox.run(table.onClear(session, ageNs, cleared, nowNs()));
    return cleared;
  }

  private static boolean isMode(LeaseMode mode) {
    return mode == LeaseMode.SHARED || mode == LeaseMode.EXCLUSIVE;
  }

  private long nowNs() {
    return clock.nowNs();
  }
}
