package io.lockstep.lockd.server;

import io.lockstep.core.Agent;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.lockd.lease.LeaseEffect;
import io.lockstep.lockd.lease.LeaseTable;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AnswerQuery;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseCleared;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.QueryLease;
import io.lockstep.wire.message.RecallLease;
import io.lockstep.wire.message.ReclaimReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SessionRow;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Carries out the effects of the lease table: answers waiting requests, sends messages to sessions,
 * and asks the master and passes its answers back to the table. Confined to the lockd agent.
 */
final class LeaseEffects {
  private record Place(long session, long inode, long lease) {}

  private static final Logger LOG = LoggerFactory.getLogger(LeaseEffects.class);

  /** How many repeats of one lease request may be open at once; a client has two. */
  private static final int REPEATS_MAX = 8;

  private static final long WARN_PAUSE_NS = Duration.ofSeconds(1).toNanos();
  private static final Reply MOVED = Replies.failure(ErrorCode.NOT_LEADER, "lockd has moved");

  private static final Lockd.Frozen MOVED_WHILE_FREEZING =
      new Lockd.Frozen(ErrorCode.NOT_LEADER, List.of());

  private final Agent agent;
  private final SizeOwners sizeOwners;
  private final SessionPushes pushers;
  private final LockdCounters counters;

  /** Who waits for a lease. A request that was repeated waits several times for one answer. */
  private final Map<Place, Deque<Consumer<Reply>>> acquires = new HashMap<>();

  /** Requests of the master, by number. */
  private final Map<Long, BiConsumer<ErrorCode, Token>> requests = new HashMap<>();

  private final Map<Long, Consumer<Lockd.Frozen>> freezes = new HashMap<>();
  private final Map<Long, Long> volumes = new HashMap<>();
  private final UnloggedSizeQueries glimpses = new UnloggedSizeQueries();
  private Consumer<Reply> reclaim;

  private volatile Token newestToken = Token.NONE;

  private volatile GrantListener listener = (_, _, _) -> {};

  private boolean warned;
  private long warnedNs;

  // Of the current term; null between two terms.
  private LeaseTable table;
  private Master master;
  private long term;

  LeaseEffects(Agent agent, SizeOwners sizeOwners, SessionPushes pushers, LockdCounters counters) {
    this.agent = agent;
    this.sizeOwners = sizeOwners;
    this.pushers = pushers;
    this.counters = counters;
  }

  /** Any thread may call this. */
  void setListener(GrantListener grants) {
    listener = grants;
  }

  void begin(long newTerm, LeaseTable newTable, Master newMaster) {
    term = newTerm;
    table = newTable;
    master = newMaster;
  }

  /** Ends the term: all waiting requests fail with NOT_LEADER. */
  void end() {
    table = null;
    master = null;
    sizeOwners.clear();
    acquires.values().forEach(all -> all.forEach(then -> then.accept(MOVED)));
    requests.values().forEach(then -> then.accept(ErrorCode.NOT_LEADER, Token.NONE));
    acquires.clear();
    requests.clear();
    freezes.values().forEach(then -> then.accept(MOVED_WHILE_FREEZING));
    freezes.clear();
  }

  void await(long session, long inode, long lease, Consumer<Reply> then) {
    Deque<Consumer<Reply>> all =
        acquires.computeIfAbsent(new Place(session, inode, lease), _ -> new ArrayDeque<>());
    all.add(then);
    if (all.size() > REPEATS_MAX) {
      all.remove()
          .accept(Replies.failure(ErrorCode.LEASE_TIMEOUT, "the request was repeated too often"));
    }
  }

  void await(long request, BiConsumer<ErrorCode, Token> then) {
    requests.put(request, then);
  }

  void awaitReclaim(Consumer<Reply> then) {
    reclaim = then;
  }

  void awaitFreeze(long request, Consumer<Lockd.Frozen> then) {
    freezes.put(request, then);
  }

  void forgetSession(long session) {
    volumes.remove(session);
  }

  boolean isOfVolume(long session, long volume) {
    return volumes.getOrDefault(session, 0L) == volume;
  }

  /**
   * The time of the grace period is over. Returns whether it goes on for this session, which then
   * has to report or end: its mount may report the same to any later lockd (P32).
   */
  boolean insistOnReport(long session) {
    boolean insists = master.hasReclaimRight(session);
    if (insists) {
      master.endSession(session, "it does not report what it holds", () -> {});
    }
    return insists;
  }

  /** See {@link Master#endReclaimRight}. */
  void endReclaimRight(long session, Consumer<ErrorCode> then) {
    master.endReclaimRight(session, inTerm(then, () -> then.accept(ErrorCode.NOT_LEADER)));
  }

  long reopenedEpochOf(long set) {
    return master.reopenedEpochOf(set);
  }

  /** Any thread may ask. */
  Token newestToken() {
    return newestToken;
  }

  void run(List<LeaseEffect> effects) {
    newestToken = table.newestToken();
    for (LeaseEffect effect : effects) {
      carryOut(effect);
    }
    if (table.isSwept()) {
      sizeOwners.complete();
    }
  }

  private void carryOut(LeaseEffect effect) {
    switch (effect) {
      case LeaseEffect.Grant it -> {
        listener.onGranted(it.inode(), it.session(), it.mode() == LeaseMode.EXCLUSIVE);
        counters.add("grants");
        grant(it);
      }
      case LeaseEffect.Refuse it -> {
        counters.add("refusals");
        refuse(it);
      }
      case LeaseEffect.Recall it -> {
        counters.add("recalls");
        recall(it.session(), it.inode(), it.lease(), it.wanted(), false);
      }
      case LeaseEffect.RecallNow it -> {
        counters.add("recalls");
        recall(it.session(), it.inode(), it.lease(), it.wanted(), true);
      }
      case LeaseEffect.TellCleared it -> {
        counters.add("clears");
        tellCleared(it);
      }
      case LeaseEffect.Query it -> query(it);
      case LeaseEffect.AskSettle it -> {
        counters.add("settles");
        settle(it);
      }
      case LeaseEffect.AskKeep it -> {
        counters.add("keeps");
        keep(it);
      }
      case LeaseEffect.AnswerFreeze it ->
          freezes.remove(it.request()).accept(new Lockd.Frozen(it.code(), it.holders()));
      case LeaseEffect.AskSettleOrphans it -> settleOrphans(it);
      case LeaseEffect.AskEndSession it -> {
        counters.add("sessions_to_end");
        master.endSession(it.session(), it.reason(), () -> {});
      }
      case LeaseEffect.AnswerReclaim it -> {
        reclaim.accept(
            Reply.newBuilder()
                .setReclaim(ReclaimReply.newBuilder().addAllRefused(it.refused()))
                .build());
        reclaim = null;
      }
      case LeaseEffect.AnswerAttributes it ->
          requests.remove(it.request()).accept(it.code(), Token.NONE);
      case LeaseEffect.AnswerCondemn it ->
          requests.remove(it.request()).accept(it.code(), it.token());
      case LeaseEffect.SizeOwner it -> sizeOwners.set(it.inode(), it.session());
      case LeaseEffect.RecallNames _, LeaseEffect.NoticeNames _, LeaseEffect.AnswerChange _ ->
          throw Check.unreachable("effect %s", effect);
    }
  }

  /** Sends the grant with the current attributes of the inode, which nobody else can change now. */
  private void grant(LeaseEffect.Grant it) {
    table.stampGrant(it, master.epochOf(it.set()));
    Deque<Consumer<Reply>> all = acquires.remove(new Place(it.session(), it.inode(), it.lease()));
    if (all == null) {
      return;
    }
    master.readForLease(
        it.session(),
        it.inode(),
        it.mode() == LeaseMode.EXCLUSIVE,
        inTerm(
            inode -> {
              Reply answer = granted(it, inode);
              all.forEach(then -> then.accept(answer));
            },
            () -> all.forEach(then -> then.accept(MOVED))));
  }

  private Reply granted(LeaseEffect.Grant it, Master.Inode inode) {
    switch (inode.code()) {
      case OK -> {
        Attributes attributes = inode.attributes();
        volumes.put(it.session(), attributes.getVolume());
        LeaseGrant.Builder grant =
            LeaseGrant.newBuilder().setLockdTerm(term).setAttributes(attributes);
        if (it.mode() == LeaseMode.EXCLUSIVE) {
          grant.setToken(Convert.message(it.token()));
        }
        long set = attributes.getSet();
        if (set != 0) {
          grant.setEpoch(table.stampGrant(it, master.epochOf(set)));
        }
        return Reply.newBuilder().setLeaseGrant(grant).build();
      }
      case NOT_FOUND, STALE_HANDLE, OBJECT_DELETED -> {
        giveUp(it);
        return Replies.failure(ErrorCode.STALE_HANDLE, "inode " + it.inode() + " is gone");
      }
      case SESSION_ENDED -> {
        run(table.onSessionEnded(it.session(), false, nowNs()));
        return Replies.failure(ErrorCode.SESSION_ENDED, "session " + it.session() + " has ended");
      }
      case IO_ERROR -> {
        // The client releases the lease, as after any request that has failed.
        return Replies.failure(
            ErrorCode.IO_ERROR,
            "inode "
                + it.inode()
                + " may have segments in a replica set that is missing since a restore");
      }
      default -> {
        // The lease stays: the client asks again with the same id.
        return Replies.failure(ErrorCode.BUSY, "no attributes yet: " + inode.code());
      }
    }
  }

  /** Releases a lease on a deleted inode. The end is clean: no members can differ any more. */
  private void giveUp(LeaseEffect.Grant it) {
    run(table.onRelease(it.session(), it.inode(), it.lease(), true, nowNs()));
  }

  /**
   * Asks the master whether an unknown session is open: it may be new, or have ended before this
   * term (P5). Returns OK if it is open.
   */
  ErrorCode learnSession(long session) {
    ErrorCode code = master.checkSession(session);
    if (code.isOk()) {
      run(table.onSessionOpened(session, nowNs()));
    }
    return code;
  }

  /** Asks the master for descriptions of the sessions. {@code then} runs in any case. */
  void describeSessions(Consumer<List<SessionRow>> onRows, Runnable then) {
    master.describeSessions(
        inTerm(
            rows -> {
              onRows.accept(rows);
              then.run();
            },
            then));
  }

  private void refuse(LeaseEffect.Refuse it) {
    Deque<Consumer<Reply>> all = acquires.remove(new Place(it.session(), it.inode(), it.lease()));
    if (all != null) {
      Reply refusal = Replies.failure(it.code(), it.reason());
      all.forEach(then -> then.accept(refusal));
    }
  }

  private void recall(long session, long inode, long lease, LeaseMode wanted, boolean now) {
    push(
        session,
        Push.newBuilder()
            .setRecallLease(
                RecallLease.newBuilder()
                    .setInode(inode)
                    .setLease(lease)
                    .setWanted(wanted)
                    .setNow(now)));
  }

  private void tellCleared(LeaseEffect.TellCleared it) {
    push(
        it.session(),
        Push.newBuilder()
            .setLeaseCleared(LeaseCleared.newBuilder().setInode(it.inode()).setLease(it.lease())));
  }

  private void query(LeaseEffect.Query it) {
    QueryLease.Builder query =
        QueryLease.newBuilder().setInode(it.inode()).setLease(it.lease()).setQuery(it.query());
    glimpses
        .offer(it.inode())
        .ifPresent(
            stored -> query.setGlimpse(Glimpse.newBuilder().setLockdTerm(term).setStored(stored)));
    push(it.session(), Push.newBuilder().setQueryLease(query));
  }

  UnloggedSizeQueries glimpses() {
    return glimpses;
  }

  /** The numbers of questions begin anew in each term. */
  void onAnswer(long session, AnswerQuery it) {
    Runnable answering =
        () ->
            run(table.onAnswerQuery(session, it.getInode(), it.getLease(), it.getQuery(), nowNs()));
    if (!it.hasGlimpse()) {
      answering.run();
    } else if (it.getGlimpse().getLockdTerm() == term) {
      glimpses.deliver(it.getGlimpse(), answering);
    }
  }

  /** Sends a message to a session. If it gets lost, the table repeats it. */
  private void push(long session, Push.Builder push) {
    if (!pushers.push(session, push.build())) {
      LOG.debug("push to session {} was not taken", session);
    }
  }

  private void settle(LeaseEffect.AskSettle it) {
    LOG.debug("inode {} is sealed with {} and settled", it.inode(), it.token());
    master.settle(
        it.inode(),
        it.set(),
        it.token(),
        inTerm(
            code -> {
              if (!code.isOk()) {
                warnUnsettled(it.inode(), code);
              }
              run(table.onSettled(it.inode(), it.token(), code.isOk(), nowNs()));
            },
            () -> {}));
  }

  private void keep(LeaseEffect.AskKeep it) {
    master.keep(
        it.inode(),
        it.token(),
        it.seal(),
        inTerm(
            code -> {
              if (!code.isOk()) {
                LOG.debug("inode {} is not kept yet: {}", it.inode(), code);
              }
              run(table.onKept(it.inode(), it.token(), code, nowNs()));
            },
            () -> {}));
  }

  /** At most one line a second: a replica set that is away may hold many leased files. */
  private void warnUnsettled(long inode, ErrorCode code) {
    long nowNs = nowNs();
    if (!warned || nowNs - warnedNs >= WARN_PAUSE_NS) {
      warned = true;
      warnedNs = nowNs;
      LOG.warn("inode {} is not settled yet: {}", master.fileOf(inode), code);
    }
  }

  private void settleOrphans(LeaseEffect.AskSettleOrphans it) {
    Set<Long> leased =
        it.covered().stream().map(LeaseEffect.Covered::inode).collect(Collectors.toSet());
    master.settleOrphans(
        leased,
        it.seal(),
        inTerm(
            unswept -> {
              boolean done = unswept != null;
              if (!done) {
                LOG.warn("orphaned marks are not settled yet");
              }
              run(table.onOrphansSettled(it.seal(), done, done ? unswept : Set.of(), nowNs()));
            },
            () -> {}));
  }

  /**
   * Returns a callback that brings an answer of the master to the agent.
   *
   * @param onAnswer gets the answer if the current term still runs then
   * @param onMoved runs instead if that term is over
   */
  private <T> Consumer<T> inTerm(Consumer<T> onAnswer, Runnable onMoved) {
    LeaseTable asking = table;
    return answer ->
        enter(() -> {
          if (table == asking) {
            onAnswer.accept(answer);
          } else {
            onMoved.run();
          }
        });
  }

  /** Runs a task on the agent. It is never dropped, even if the inbox is full. */
  void enter(Runnable task) {
    agent.deliver(task);
  }

  private long nowNs() {
    return agent.clock().nowNs();
  }

  /** See {@link Master#fileOf}. */
  long fileOf(long inode) {
    return master == null ? inode : master.fileOf(inode);
  }
}
