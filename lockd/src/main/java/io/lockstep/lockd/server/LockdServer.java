package io.lockstep.lockd.server;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.core.Token;
import io.lockstep.lockd.lease.LeaseEffect;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.lockd.lease.LeaseRequest;
import io.lockstep.lockd.lease.LeaseRules;
import io.lockstep.lockd.lease.LeaseTable;
import io.lockstep.lockd.lease.NameLeases;
import io.lockstep.lockd.lease.NameLimits;
import io.lockstep.lockd.posix.FileLockLimits;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves leases and file locks to clients, and to the master of the same process.
 *
 * <p>lockd keeps nothing on disk. Each term begins with a grace period, in which sessions report
 * what they hold.
 *
 * <p>Confined to the lockd agent, but for {@link #onRequest} and the methods of {@link Lockd},
 * which any thread may call.
 */
public final class LockdServer implements Lockd, RequestHandler, AutoCloseable {
  /** Requests that clients may send. The process must route them to this handler. */
  public static final Set<BodyCase> CLIENT_KINDS =
      union(
          LeaseService.KINDS,
          FileLockService.KINDS,
          AdminService.KINDS,
          Set.of(BodyCase.RELEASE_NAMES));

  private static final Logger LOG = LoggerFactory.getLogger(LockdServer.class);
  private static final long TICK_NS = Duration.ofMillis(50).toNanos();

  private final Agent agent;
  private final Times times;
  private final LeaseLimits limits;
  private final Supplier<LeaseRules> rules;
  private final SizeOwners sizeOwners = new SizeOwners();
  private final SessionPushes pushers = new SessionPushes();
  private final LockdCounters counters = new LockdCounters();
  private final SessionNames names = new SessionNames(pushers);
  private final FileLockService fileLocks;
  private final LeaseEffects outbox;
  private final NameServer directories;
  private final LeaseService leases;
  private final AdminService admin;

  /** What clients are told between two terms: BUSY if a term is about to begin here. */
  private ErrorCode absence = ErrorCode.NOT_LEADER;

  /** As of the last tick. Any thread reads it. */
  private volatile Summary summary = Summary.EMPTY;

  private Agent.Timer nextTick = () -> {};

  /**
   * @param agent runs everything here
   */
  public LockdServer(Agent agent, Times times) {
    this(agent, times, LeaseLimits.of(times), () -> LeaseRules.PRODUCTION);
  }

  /**
   * @param rules supplies the rules of each new table, for tests and reproductions
   */
  public LockdServer(Agent agent, Times times, LeaseLimits limits, Supplier<LeaseRules> rules) {
    this.agent = agent;
    this.times = times;
    this.limits = limits;
    this.rules = rules;
    this.outbox = new LeaseEffects(agent, sizeOwners, pushers, counters);
    this.fileLocks =
        new FileLockService(
            FileLockLimits.of(times, Runtime.getRuntime().maxMemory()), pushers, names, counters);
    this.directories =
        new NameServer(
            new NameLeases(NameLimits.forHeap(times, Runtime.getRuntime().maxMemory())),
            pushers,
            agent.clock(),
            stubborn -> outbox.enter(() -> endStubborn(stubborn)));
    this.leases =
        new LeaseService(
            outbox, new ClosedLeases(agent, pushers), agent.clock(), directories::onTold);
    this.admin = new AdminService(leases, directories, fileLocks, outbox, names, counters, agent);
  }

  @Override
  public int leasesMax() {
    return limits.leasesMax();
  }

  @Override
  public Summary summary() {
    return summary;
  }

  @Override
  public boolean isShortOfHeap() {
    return admin.isFull() || directories.isCrowded();
  }

  /** Any thread may call this. */
  public void setGrantListener(GrantListener listener) {
    outbox.setListener(listener);
  }

  // ---- terms. They begin and end in the order of these calls, and before later calls take effect:
  // timers keep their order, and run before the inbox.

  @Override
  public void prepare() {
    agent.schedule(0, () -> endTerm(ErrorCode.BUSY));
  }

  @Override
  public void begin(long term, Collection<Long> sessions, Master master) {
    agent.schedule(0, () -> beginTerm(term, sessions, master));
  }

  @Override
  public void end() {
    agent.schedule(0, () -> endTerm(ErrorCode.NOT_LEADER));
  }

  @Override
  public void close() {
    end();
  }

  private void beginTerm(long term, Collection<Long> sessions, Master master) {
    endTerm(ErrorCode.BUSY);
    LOG.info("lockd term {}, {} sessions", term, sessions.size());
    LeaseTable table = new LeaseTable(limits, rules.get());
    outbox.begin(term, table, master);
    admin.begin();
    table.awaitReports(outbox::insistOnReport);
    fileLocks.begin(term, sessions, outbox::insistOnReport, nowNs());
    leases.begin(table, term, sessions);
    directories.onStarted(sessions);
    scheduleTick();
  }

  private void endTerm(ErrorCode next) {
    absence = next;
    nextTick.cancel();
    leases.end();
    directories.onStopped();
    outbox.end();
  }

  private void scheduleTick() {
    nextTick =
        agent.schedule(
            TICK_NS,
            () -> {
              leases.onTick();
              summary = leases.summary();
              fileLocks.onTick(nowNs());
              admin.onTick();
              directories.onTick();
              scheduleTick();
            });
  }

  // ---- the master

  @Override
  public void onSessionEnded(long session, boolean clean) {
    outbox.enter(() -> {
      if (leases.isServing()) {
        fileLocks.onSessionEnded(session, nowNs());
        endLeases(session, clean);
      }
    });
  }

  @Override
  public void onSessionReplaced(long session, long successor) {
    outbox.enter(() -> {
      if (leases.isServing()) {
        fileLocks.onSessionReplaced(session, successor, nowNs());
        endLeases(session, false);
      }
    });
  }

  private void endLeases(long session, boolean clean) {
    outbox.forgetSession(session);
    pushers.forgetSession(session);
    names.forget(session);
    leases.onSessionEnded(session, clean);
    directories.onSessionEnded(session);
  }

  @Override
  public boolean tryGrantNames(long session, long directory, long lease) {
    return directories.tryGrant(session, directory, lease);
  }

  @Override
  public void recallNames(
      long session, Collection<Long> changed, long timeoutNs, Consumer<ErrorCode> then) {
    recallEntries(session, changed, null, timeoutNs, then);
  }

  @Override
  public void recallEntries(
      long session,
      Collection<Long> changed,
      @Nullable ChangedEntries entries,
      long timeoutNs,
      Consumer<ErrorCode> then) {
    directories.recall(session, changed, entries, timeoutNs, then);
  }

  @Override
  public boolean isReadElsewhere(long session, long directory) {
    return directories.isReadElsewhere(session, directory);
  }

  @Override
  public boolean isHeldElsewhere(long session, long inode) {
    return !sizeOwners.isMasterRight(inode, session);
  }

  @Override
  public void settleAttributes(
      long session, long inode, long set, long timeoutNs, Consumer<ErrorCode> then) {
    if (isHeldElsewhere(session, inode)) {
      long deadlineNs = nowNs() + timeoutNs;
      inTerm(
          () ->
              leases.settleAttributes(
                  session, inode, set, null, deadlineNs, (code, _) -> then.accept(code)),
          then);
    } else {
      then.accept(ErrorCode.OK);
    }
  }

  @Override
  public void glimpse(
      long session,
      Attributes stored,
      long timeoutNs,
      BiConsumer<ErrorCode, @Nullable Glimpse> then) {
    long deadlineNs = nowNs() + timeoutNs;
    inTerm(
        () ->
            leases.settleAttributes(
                session, stored.getInode(), stored.getSet(), stored, deadlineNs, then),
        code -> then.accept(code, null));
  }

  @Override
  public void tryGrant(
      long session, long inode, long lease, LeaseMode mode, long set, Consumer<LeaseGrant> then) {
    long deadlineNs = nowNs() + times.memberCallNs();
    LeaseRequest asked = new LeaseRequest(session, inode, lease, mode, set, deadlineNs);
    inTerm(() -> leases.tryGrant(asked, then), _ -> then.accept(LeaseGrant.getDefaultInstance()));
  }

  @Override
  public void releaseClosed(Collection<Long> inodes, Set<LeaseMode> modes, Runnable then) {
    inTerm(() -> leases.releaseClosed(inodes, modes, then), _ -> then.run());
  }

  @Override
  public void condemn(long inode, long set, long timeoutNs, Consumer<Token> then) {
    long deadlineNs = nowNs() + timeoutNs;
    inTerm(() -> leases.condemn(inode, set, deadlineNs, then), _ -> then.accept(null));
  }

  @Override
  public void holdBack(long set, Collection<Long> inodes, boolean force, Consumer<ErrorCode> then) {
    inTerm(() -> then.accept(leases.holdBack(set, inodes, force)), then);
  }

  @Override
  public Token newestToken() {
    return outbox.newestToken();
  }

  @Override
  public void freeze(Collection<Long> sets, long timeoutNs, Consumer<Frozen> then) {
    long deadlineNs = nowNs() + timeoutNs;
    inTerm(
        () -> leases.freeze(sets, deadlineNs, then),
        code -> then.accept(new Frozen(code, List.of())));
  }

  @Override
  public void thaw(Collection<Long> sets, long snapshot) {
    // In the order of begin and end, and never dropped.
    agent.schedule(
        0,
        () -> {
          if (leases.isServing()) {
            leases.thaw(sets, snapshot);
          }
        });
  }

  private void endStubborn(LeaseEffect.AskEndSession stubborn) {
    if (leases.isServing()) {
      outbox.run(List.of(stubborn));
    }
  }

  // ---- clients

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    payload.release();
    if (request.getBodyCase() == BodyCase.RELEASE_NAMES) {
      // Served on the calling thread, like everything about names.
      pushers.remember(request.getSession(), responder.peer());
      directories.release(request, responder);
    } else {
      inTerm(
          () -> serve(request, responder),
          code -> responder.fail(code, "lockd cannot serve this now"));
    }
  }

  @Override
  public void onDisconnected(PeerIdentity peer) {
    pushers.forget(peer);
  }

  /**
   * Wraps the handler of other kinds of requests, so that lockd learns the newest connection of
   * each session and sends recalls there. The handler that renews sessions must be wrapped: after a
   * reconnect, an idle holder sends nothing else.
   */
  public RequestHandler observing(RequestHandler next) {
    return pushers.observing(next);
  }

  /** Runs a task on the agent. {@code refused} gets a code if there is no term, or no room. */
  private void inTerm(Runnable task, Consumer<ErrorCode> refused) {
    boolean taken =
        agent.execute(() -> {
          if (leases.isServing()) {
            task.run();
          } else {
            refused.accept(absence);
          }
        });
    if (!taken) {
      refused.accept(ErrorCode.BUSY);
    }
  }

  private void serve(Request request, Responder responder) {
    if (AdminService.KINDS.contains(request.getBodyCase())) {
      admin.serve(request, responder);
    } else if (request.getSession() == 0) {
      responder.fail(ErrorCode.BAD_REQUEST, "a lease needs a session");
    } else {
      pushers.remember(request.getSession(), responder.peer());
      serveSession(request, responder);
    }
  }

  private void serveSession(Request request, Responder responder) {
    long session = request.getSession();
    ErrorCode code = leases.isKnown(session) ? ErrorCode.OK : outbox.learnSession(session);
    if (!code.isOk()) {
      responder.fail(code, "session " + session + " is not open");
    } else if (LeaseService.KINDS.contains(request.getBodyCase())) {
      leases.serve(request, responder, deadlineNs(request));
    } else if (!FileLockService.KINDS.contains(request.getBodyCase())) {
      responder.fail(ErrorCode.BAD_REQUEST, "lockd serves no " + request.getBodyCase());
    } else if (leases.isOpen(session)) {
      fileLocks.serve(session, request, responder, nowNs());
    } else {
      responder.fail(ErrorCode.SESSION_ENDED, "session " + session + " is not open");
    }
  }

  private long deadlineNs(Request request) {
    int timeoutMs = request.getTimeoutMs();
    long lastsNs = Duration.ofMillis(Integer.toUnsignedLong(timeoutMs)).toNanos();
    return nowNs() + (timeoutMs == 0 ? times.operationNs() : lastsNs);
  }

  private long nowNs() {
    return agent.clock().nowNs();
  }

  @SafeVarargs
  private static Set<BodyCase> union(Set<BodyCase>... sets) {
    EnumSet<BodyCase> all = EnumSet.noneOf(BodyCase.class);
    for (Set<BodyCase> set : sets) {
      all.addAll(set);
    }
    return Collections.unmodifiableSet(all);
  }
}
