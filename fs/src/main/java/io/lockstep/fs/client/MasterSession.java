package io.lockstep.fs.client;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.replication.session.Waits;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.master.SessionContinuity;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetEpoch;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects a mount to the master through one session after another. If the master ends a session
 * because the mount was cut off for too long, this class opens the next one as soon as a master
 * answers. With a reclaim right, that is a reclaiming session, and the mount goes on with what no
 * other one has taken (P32). Its user handles what was lost. Other calls only wait. Any thread may
 * call it; its fields are volatile or thread-safe.
 */
public final class MasterSession implements Peer, MasterPort, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MasterSession.class);
  private static final long TRY_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final long SILENT_NS = 3 * Times.DEFAULT.renewalNs();
  private static final Reply REOPENING =
      Replies.failure(ErrorCode.BUSY, "the next session is being opened");

  private static final Reply ENDED =
      Replies.failure(ErrorCode.SESSION_ENDED, "the session has ended");

  private static final Reply UNANSWERED =
      Replies.failure(ErrorCode.TIMED_OUT, "the session has ended before the answer");

  /** The senders of these repeat them after a timeout, and any session may carry them. */
  private static final Set<Request.BodyCase> REPEATABLE =
      EnumSet.of(
          Request.BodyCase.FIND_SEGMENTS,
          Request.BodyCase.GET_QUOTA_ROOM,
          Request.BodyCase.STAT_FILESYSTEM,
          Request.BodyCase.TEST_LOCK);

  /** The parts of a mount, as their session sees them. */
  interface User extends SessionEvents {
    /** A new session has replaced one that ended. Called on the thread that opened it. */
    void onReopened(SessionReply opened, long openedNs);

    /** On the agent. Next comes {@link #onInherited}, or else {@link #onSessionEnded}. */
    void onExpired(long session);

    /**
     * On the agent. Nothing is asked or changed under the reclaiming session before the verdict.
     *
     * @param verdict gets whether the work from before may go on, unless the reclaiming session
     *     ends first
     */
    void onInherited(SessionReply reclaimer, long openedNs, Consumer<Boolean> verdict);

    /** On the agent, after the verdict. */
    void onResumed(SessionReply reclaimer, boolean keepsWork);

    /** On the agent. An operator has cleared the locks of the session. */
    void onReclaimRightEnded();

    /** Lets the client of a session report what the mount has open, and what it does. */
    void reportThrough(MasterClient client);

    boolean hasLostLocksSince(long sinceNs);

    /** May give a change its sequence number. Otherwise the client does. */
    Request number(MasterClient client, Request change) throws Outcome;
  }

  private final List<String> masters;
  private final Random random;
  final PeerDirectory peers;
  final Agent agent;
  final ClusterClock clock;

  /** Their clock shows the time of the cluster. */
  final Threads threads;

  /** Requests since the start, by kind: shows what an operation costs in messages. */
  private final ConcurrentHashMap<Request.BodyCase, LongAdder> asked = new ConcurrentHashMap<>();

  private final SessionContinuity succession = new SessionContinuity();

  /** As the last renewal has told it. */
  private volatile long reclaimRight;

  private volatile List<String> moved = List.of();
  private volatile OpenSession request;
  private volatile MasterClient current;
  private volatile boolean closed;
  private volatile long renewedNs;

  /** When the last reclaiming session has learned which locks are left. */
  private volatile long verdictNs;

  /** When the answer to the last renewal came. */
  private volatile long heardNs;

  /** Whether the user has not heard yet of the session that follows an ended one. */
  private volatile boolean between;

  /** Whether the master has refused this mount its next session. */
  private volatile boolean refused;

  private volatile User user;

  public MasterSession(
      List<String> masters, PeerDirectory peers, Agent agent, Threads threads, Random random) {
    this.masters = List.copyOf(masters);
    this.peers = peers;
    this.agent = agent;
    this.clock = new ClusterClock(threads.clock());
    this.threads = new Threads(clock, threads.waits(), threads.starter());
    this.random = random;
    this.current = newClient(masters);
  }

  private MasterClient newClient(List<String> addresses) {
    return wired(
        new MasterClient(
            addresses,
            clock.listeningTo(peers),
            agent,
            Times.DEFAULT,
            new Random(random.nextLong())));
  }

  private MasterClient wired(MasterClient client) {
    if (threads.waits().isHard()) {
      client.beHard(succession);
    }
    client.addListener(new Events(client));
    client.setWaits(threads.waits()::awaitCluster);
    return client;
  }

  /** Where masters may be. Those that have joined since the start come first. */
  public List<String> masters() {
    return Stream.concat(
            current.masters().stream().filter(each -> !masters.contains(each)), masters.stream())
        .toList();
  }

  /** Takes the addresses to which the masters have moved, as an operator says. */
  public void onMastersMoved(List<String> addresses) {
    moved = List.copyOf(addresses);
    current.alsoTry(moved);
  }

  MasterClient client() {
    return current;
  }

  /** The session id that connections to servers announce; 0 = none yet. */
  public long session() {
    return current.session();
  }

  public void onPush(Push push) {
    current.onPush(push);
  }

  /**
   * Opens the first session. Waits until the master answers and the volume exists.
   *
   * @param waitNs 0 = fail if the volume does not exist now
   * @param inherited the inodes that are open already
   */
  public SessionReply open(OpenSession asked, long waitNs, List<Long> inherited) throws Outcome {
    request = asked;
    current.setOpenInodes(() -> inherited);
    long deadlineNs = nowNs() + waitNs;
    while (true) {
      try {
        SessionReply opened = current.openSession(request, Math.max(TRY_NS, deadlineNs - nowNs()));
        renewedNs = nowNs();
        heardNs = renewedNs;
        verdictNs = renewedNs;
        succession.resume(opened.getSession());
        return opened;
      } catch (Outcome e) {
        boolean wait = e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.NOT_ENOUGH_REPLICAS;
        if (!wait || nowNs() - deadlineNs >= 0) {
          throw e;
        }
        threads.pause(PAUSE_NS);
      }
    }
  }

  private long nowNs() {
    return threads.clock().nowNs();
  }

  /** Passes the events of this session and all later ones to {@code parts}. */
  void serve(User parts) {
    parts.reportThrough(current);
    user = parts;
  }

  @Override
  public void call(Request call, Payload payload, long timeoutNs, ReplyHandler onReply) {
    count(call.getBodyCase());
    boolean heldBack = call.hasAcquireLease() || (call.hasTestLock() && hasReclaimRight());
    if (heldBack && between && mayReopen()) {
      payload.release();
      onReply.onReply(REOPENING, Payload.EMPTY);
      return;
    }
    current.call(
        call,
        payload,
        timeoutNs,
        (reply, body) -> {
          boolean waits =
              call.hasAcquireLease()
                  && Replies.code(reply) == ErrorCode.SESSION_ENDED
                  && mayReopen();
          boolean repeats =
              Replies.code(reply) == ErrorCode.SESSION_ENDED
                  && isHard()
                  && REPEATABLE.contains(call.getBodyCase());
          onReply.onReply(waits ? REOPENING : repeats ? UNANSWERED : reply, body);
        });
  }

  @Override
  public Reply ask(Request question, long timeoutNs) throws Outcome {
    return Replies.orThrow(askAny(question, timeoutNs));
  }

  @Override
  public Reply askAny(Request question, long timeoutNs) throws Outcome {
    count(question.getBodyCase());
    long deadlineNs = nowNs() + timeoutNs;
    long aliveNs = aliveNs();
    MasterClient client = current;
    Reply reply = between && hasReclaimRight() ? ENDED : client.askAny(question, timeoutNs);
    while (Replies.code(reply) == ErrorCode.SESSION_ENDED && tryPause(aliveNs, deadlineNs)) {
      if (!between) {
        reply = current.askAny(question, deadlineNs - nowNs());
      }
    }
    return reply;
  }

  @Override
  public Reply mutate(Request.Builder mutation, long timeoutNs) throws Outcome {
    count(mutation.getBodyCase());
    long deadlineNs = nowNs() + timeoutNs;
    long aliveNs = aliveNs();
    // Once sent, a change can move only to a reclaiming session. Another session would execute it
    // again (P11).
    boolean waits = mayEndSoon();
    while (waits) {
      waits = tryPause(aliveNs, deadlineNs) && mayEndSoon();
      checkLocks(aliveNs);
    }
    MasterClient client = current;
    Request change = mutation.build();
    return client.ask(user == null ? change : user.number(client, change), deadlineNs - nowNs());
  }

  /** A call that begins now cannot rely on a lock that was lost before this time. */
  private long aliveNs() {
    return verdictNs - renewedNs > 0 ? verdictNs : renewedNs;
  }

  private boolean mayEndSoon() {
    return between || nowNs() - renewedNs >= Times.DEFAULT.leaseLifeNs();
  }

  @Override
  public boolean isSilent() {
    return nowNs() - heardNs >= SILENT_NS;
  }

  /** Whether calls wait without a deadline, and this mount can still get a session. */
  boolean isHard() {
    return threads.waits().isHard() && mayReopen();
  }

  /** Whether the mount keeps what it holds while its session is not renewed (P32). */
  boolean hasReclaimRight() {
    return reclaimRight != 0;
  }

  private void setReclaimRight(long next) {
    reclaimRight = next;
    succession.expectReclaimer(next != 0);
  }

  private boolean mayReopen() {
    return !closed && !refused && user != null;
  }

  /**
   * Waits a moment for a renewal or the next session. Returns false if none can come in time.
   *
   * @param aliveNs the last renewal before the call. It may rely on a lock that was held then.
   */
  private boolean tryPause(long aliveNs, long deadlineNs) throws Outcome {
    if (!mayReopen() || deadlineNs - nowNs() <= PAUSE_NS) {
      return false;
    }
    if (!threads.waits().tryPause(PAUSE_NS / 4)) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the call was given up");
    }
    checkLocks(aliveNs);
    return true;
  }

  private void checkLocks(long aliveNs) throws Outcome {
    if (mayReopen() && user.hasLostLocksSince(aliveNs)) {
      throw new Outcome(ErrorCode.IO_ERROR, "this mount has lost its file locks");
    }
  }

  private void count(Request.BodyCase kind) {
    asked.computeIfAbsent(kind, _ -> new LongAdder()).increment();
  }

  @Override
  public int level() {
    return current.level();
  }

  /** Ends the session cleanly. */
  @Override
  public void close() {
    closed = true;
    succession.expectReclaimer(false);
    LOG.info("requests to the master by kind: {}", asked);
    try {
      current.closeSession();
    } catch (Outcome e) {
      LOG.info("the session was not closed, it ends by itself: {}", e.getMessage());
    }
    current.close();
  }

  private void reopen() {
    MasterClient next = hasReclaimRight() ? wired(current.next()) : newClient(masters());
    user.reportThrough(next);
    OpenSession again = request.toBuilder().setFormerSession(current.session()).build();
    while (!closed) {
      next.alsoTry(moved);
      try {
        SessionReply opened =
            next.openSession(again.toBuilder().setReclaimRight(reclaimRight).build(), TRY_NS);
        // The session ages while the open inodes are reported (P13).
        long openedNs = nowNs();
        refused = false;
        LOG.info("session {} is open in place of the one that ended", opened.getSession());
        if (opened.getInherited() != 0) {
          agent.deliver(() -> onReclaimerOpened(next, opened, openedNs));
          return;
        }
        giveUpCourtesyState();
        succession.restart(opened.getSession());
        current = next;
        user.onReopened(opened, openedNs);
        between = false;
        return;
      } catch (Outcome e) {
        boolean passes = e.code() == ErrorCode.TIMED_OUT || e.code() == ErrorCode.RESOURCE_BUSY;
        if (!passes) {
          // Without its courtesy state, the mount may yet get a session. Else no call may wait for
          // one.
          refused = !hasReclaimRight() && threads.waits().isHard();
          giveUpCourtesyState();
        }
        if (e.code() == ErrorCode.STALE_HANDLE) {
          LOG.error("this mount gets no session any more: {}", e.getMessage());
          refused = true;
          return;
        }
        LOG.warn("no new session yet: {}", e.getMessage());
        threads.pause(PAUSE_NS);
      }
    }
  }

  /** No reclaiming session will come. Returns when the user has dropped all that it had kept. */
  private void giveUpCourtesyState() {
    if (!hasReclaimRight()) {
      return;
    }
    LOG.warn("session {} has left nothing: its locks and unsent work are lost", current.session());
    CompletableFuture<Void> dropped = new CompletableFuture<>();
    agent.deliver(() -> {
      setReclaimRight(0);
      succession.restart(current.session());
      user.onSessionEnded("no session has reclaimed it");
      dropped.complete(null);
    });
    threads.waits().await(dropped, Waits.ENDLESS_NS);
  }

  private void onReclaimerOpened(MasterClient reclaimer, SessionReply opened, long openedNs) {
    current = reclaimer;
    user.onInherited(opened, openedNs, keepsWork -> onVerdict(opened, keepsWork));
    reclaimer.renewNow();
  }

  private void onVerdict(SessionReply reclaimer, boolean keepsWork) {
    if (keepsWork) {
      LOG.info("session {} has claimed its file locks with success", reclaimer.getSession());
    } else {
      LOG.warn("another mount may have used a lock of this one, so all unsent work is lost");
      succession.restart(0);
    }
    user.onResumed(reclaimer, keepsWork);
    succession.resume(reclaimer.getSession());
    verdictNs = nowNs();
    between = false;
  }

  /** Forwards the events of the current session only. Confined to the agent. */
  private final class Events implements SessionEvents {
    private final MasterClient client;

    Events(MasterClient client) {
      this.client = client;
    }

    private boolean isCurrent() {
      return client == current && user != null;
    }

    @Override
    public void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs) {
      renewedNs = sentNs;
      heardNs = nowNs();
      if (isCurrent()) {
        user.onRenewed(sentNs, lockdTerm, epochs);
      }
    }

    @Override
    public void onReclaimRight(long told) {
      if (client == current && told != reclaimRight) {
        if (hasReclaimRight() && user != null) {
          user.onReclaimRightEnded();
        }
        setReclaimRight(told);
      }
    }

    @Override
    public void onLeaseBudget(int leases) {
      if (isCurrent()) {
        user.onLeaseBudget(leases);
      }
    }

    @Override
    public void onGrowthTerms(GrowthTerms terms) {
      if (isCurrent()) {
        user.onGrowthTerms(terms);
      }
    }

    @Override
    public void onPush(Push push) {
      if (isCurrent()) {
        user.onPush(push);
      }
    }

    @Override
    public void onSessionEnded(String reason) {
      if (isCurrent()) {
        LOG.warn("the master has ended session {}: {}", client.session(), reason);
        between = true;
        if (hasReclaimRight()) {
          succession.pause();
          user.onExpired(client.session());
        } else {
          succession.restart(client.session());
          user.onSessionEnded(reason);
        }
        SessionKind kind = request.getKind();
        if (kind == SessionKind.MIRROR_WRITER || kind == SessionKind.MIRROR_READER) {
          // The master never opens these again (P51).
          refused = true;
        } else if (!closed) {
          threads.starter().accept("session", MasterSession.this::reopen);
        }
      } else if (!closed) {
        // The session has ended before it came into use, and its client says so only once.
        agent.schedule(PAUSE_NS, () -> onSessionEnded(reason));
      }
    }
  }
}
