package io.lockstep.wire.master;

import io.lockstep.core.Agent;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.core.Totals;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.SessionEvents;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.LostFile;
import io.lockstep.wire.message.MountWait;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.ProgramUses;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.RenewSessionReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.SessionReply;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BiPredicate;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends the requests of one process to the master, and finds out which of several addresses leads.
 *
 * <p>A call is repeated after broken connections, changes of leader and BUSY until its time is
 * over. If a session is open, every request carries it, and every change of the namespace carries a
 * sequence number. The number stays the same in each try, so that the master executes the change
 * once (P11). The command line uses this class without a session.
 *
 * <p>Listeners, pushes and renewals run on the agent. Any thread may call this class: its own
 * fields are volatile, and its parts guard themselves.
 */
public final class MasterClient implements Peer, AutoCloseable {
  /** The requests that carry a sequence number, and that the log executes once (P11). */
  public static final Set<BodyCase> MUTATIONS =
      Set.of(
          BodyCase.CREATE_INODE,
          BodyCase.REMOVE_ENTRY,
          BodyCase.RENAME_ENTRY,
          BodyCase.LINK_INODE,
          BodyCase.SET_ATTRIBUTES,
          BodyCase.REFRESH_INODES,
          BodyCase.ADD_SEGMENT,
          BodyCase.SET_XATTR,
          BodyCase.MARK_READ,
          BodyCase.REMOVE_XATTR,
          BodyCase.DELEGATE,
          BodyCase.APPLY_CHANGES);

  private static final int WINDOW_MAX = 8_192;

  /**
   * How much longer than its timeout a blocking call waits for the transport to report a failure.
   */
  private static final long SLACK_NS = Duration.ofSeconds(3).toNanos();

  private static final long CLOSE_TIMEOUT_NS = Duration.ofSeconds(5).toNanos();

  private final MasterRoute way;
  private final Times times;
  private final Sequences sequences;
  private final List<SessionEvents> listeners = new CopyOnWriteArrayList<>();

  private volatile Supplier<? extends Collection<Long>> openInodes = List::of;
  private volatile Supplier<Optional<Totals>> activity = Optional::empty;
  private volatile Supplier<Optional<MountWait>> waiting = Optional::empty;
  private volatile Supplier<List<LostFile>> lostFiles = List::of;
  private volatile FileCounts fileCounts = new FileCounts();
  private volatile IntSupplier keptInodes = () -> 0;
  private volatile Supplier<Optional<ProgramUses>> programs = Optional::empty;
  private volatile BiPredicate<CompletableFuture<?>, Long> waits = MasterClient::await;
  private volatile @Nullable SessionContinuity succession;
  private volatile SessionRenewal renewal;
  private volatile long session;
  private volatile long origin;
  private volatile int level = FeatureLevel.OLDEST_SERVED;
  private volatile boolean ended;

  /**
   * @param addresses of the masters, {@code host:port}, at least one
   * @param peers makes the connections; their pushes must be passed to {@link #onPush}
   * @param random for the pauses between tries; must be safe for many threads, as {@link Random} is
   */
  public MasterClient(
      List<String> addresses, PeerDirectory peers, Agent agent, Times times, Random random) {
    this(addresses, peers, agent, times, random, new Sequences(WINDOW_MAX));
  }

  MasterClient(
      List<String> addresses,
      PeerDirectory peers,
      Agent agent,
      Times times,
      Random random,
      Sequences sequences) {
    this(new MasterRoute(peers, new Leader(addresses), agent, random), times, sequences);
  }

  private MasterClient(MasterRoute way, Times times, Sequences sequences) {
    this.way = way;
    this.times = times;
    this.sequences = sequences;
  }

  /** The addresses of all masters, as the leader has last told them. */
  public List<String> masters() {
    return way.leader().addresses();
  }

  /** Adds addresses at which masters may be, until a leader tells all of them. */
  public void alsoTry(List<String> addresses) {
    way.leader().alsoTry(addresses);
  }

  /** A client for the next session, which goes on with the sequence numbers (P32). */
  public MasterClient next() {
    return new MasterClient(way, times, sequences);
  }

  /** Asks for a reclaim right, and lets changes outlast the session. Call this before it opens. */
  public void beHard(SessionContinuity ofMount) {
    succession = ofMount;
  }

  /**
   * Adds a listener. Call this before {@link #openSession}, so that the listener misses no event.
   */
  public void addListener(SessionEvents listener) {
    listeners.add(listener);
  }

  /**
   * Sets the source of the inodes that this session has open. A new leader asks for them.
   *
   * @param inodes called on the agent; must not block
   */
  public void setOpenInodes(Supplier<? extends Collection<Long>> inodes) {
    openInodes = inodes;
  }

  /**
   * Sets what each renewal tells the leader about the work of this client. The agent calls {@code
   * totals}.
   */
  public void setActivity(Supplier<Optional<Totals>> totals) {
    activity = totals;
  }

  /** Sets who adds to these totals what the calls of a mount wait for. */
  public void setWaiting(Supplier<Optional<MountWait>> calls) {
    waiting = calls;
  }

  /** Sets who adds the files whose lost writes no fsync has reported. */
  public void setLostFiles(Supplier<List<LostFile>> files) {
    lostFiles = files;
  }

  /** Sets the counts that renewals carry while the master wants them. */
  public void setFileCounts(FileCounts counts) {
    fileCounts = counts;
  }

  /** Sets who counts the open inodes that no program has open (P20). */
  public void setKeptInodes(IntSupplier count) {
    keptInodes = count;
  }

  /** Sets who lists the programs that the mount runs or writes (P60). */
  public void setPrograms(Supplier<ProgramUses> list) {
    programs = () -> Optional.of(list.get());
  }

  /** Sets how a caller waits for an answer, for so many nanoseconds; false = none came. */
  public void setWaits(BiPredicate<CompletableFuture<?>, Long> await) {
    waits = await;
  }

  private void describe(RenewSession.Builder renewal) {
    renewal.setKeptInodes(keptInodes.getAsInt()).setHard(succession != null);
    programs.get().ifPresent(renewal::setPrograms);
    activity.get().ifPresent(totals -> renewal.setActivity(Convert.message(totals, way.nowNs())));
    waiting.get().ifPresent(calls -> renewal.getActivityBuilder().setWaiting(calls));
    lostFiles.get().forEach(file -> renewal.getActivityBuilder().addLostFiles(file));
    fileCounts.takeReport(way.nowNs()).ifPresent(renewal::setFiles);
  }

  /** The id of the session; 0 = none was opened yet. */
  public long session() {
    return session;
  }

  /** The feature level of the cluster, as the session has last heard it. */
  public int level() {
    return level;
  }

  /** The address of the master that requests are sent to now. */
  public String leader() {
    return way.leader().current();
  }

  /** Opens the session of this client and keeps it alive. Call this once. */
  public SessionReply openSession(OpenSession request, long timeoutNs) throws Outcome {
    Reply reply = ask(Request.newBuilder().setOpenSession(request).build(), timeoutNs);
    SessionReply opened = reply.getSession();
    onOpened(opened);
    return opened;
  }

  /** Keeps a session alive that the caller has opened with its own request. Call this once. */
  public void onOpened(SessionReply opened) {
    SessionRenewal begun =
        new SessionRenewal(
            way,
            times,
            opened.getSession(),
            () -> openInodes.get(),
            this::describe,
            new RenewalListener());
    renewal = begun;
    origin = opened.getOrigin();
    level = FeatureLevel.of(opened.getLevel());
    sequences.inherit(opened.getLastSequence(), List.of());
    session = opened.getSession();
    enter(begun::start);
  }

  /** Sends a renewal out of turn, for a listener that has missed the first one. */
  public void renewNow() {
    enter(renewal::send);
  }

  /**
   * The first of the sessions that have replaced each other up to this one. They share their
   * sequence numbers (P17).
   */
  public long origin() {
    return origin;
  }

  /**
   * Takes a sequence number for {@link #numbered}; 0 = none is free now. The master keeps its
   * answer until {@link #closeSequence}.
   */
  public long tryOpenSequence() {
    return sequences.tryOpen();
  }

  /** Takes a number that a replaced session has left open. Call this before the first change. */
  public void inheritSequence(long sequence) {
    sequences.inherit(0, List.of(sequence));
  }

  public void closeSequence(long sequence) {
    sequences.close(sequence);
  }

  /** A change of the namespace under a number that the caller has taken. */
  public Request numbered(Request change, long sequence) {
    return change.toBuilder().setSequence(sequence).setLowWater(sequences.lowWater()).build();
  }

  /**
   * Ends the session. The caller must have released all its leases before. Throws if the master
   * does not answer.
   */
  public void closeSession() throws Outcome {
    if (session == 0 || ended) {
      return;
    }
    stopRenewal();
    try {
      ask(
          Request.newBuilder().setCloseSession(CloseSession.getDefaultInstance()).build(),
          CLOSE_TIMEOUT_NS);
    } finally {
      ended = true;
    }
  }

  /** Stops the renewals. A session that was not closed then ends when its life is over. */
  @Override
  public void close() {
    stopRenewal();
  }

  private void stopRenewal() {
    SessionRenewal running = renewal;
    if (running != null) {
      enter(running::stop);
    }
  }

  /**
   * Receives the pushes that arrive on the connections to the masters. Any thread may call this.
   */
  public void onPush(Push push) {
    if (push.getLeadEnded() && session != 0 && !ended) {
      renewNow();
    }
    // If the inbox is full, the push is lost: its sender repeats it.
    way.agent().execute(() -> listeners.forEach(listener -> listener.onPush(push)));
  }

  @Override
  public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    begin(request, payload, timeoutNs, onReply);
  }

  /** Returns null if the request is answered without a call. */
  private @Nullable MasterCall begin(
      Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    long mine = session;
    boolean ofSession = mine != 0 && request.getSession() == 0;
    boolean change = ofSession && MUTATIONS.contains(request.getBodyCase());
    boolean outlasts = change && succession != null;
    if (mine != 0 && ended && !(outlasts && succession.expectsReclaimer())) {
      payload.release();
      onReply.onReply(
          Replies.failure(ErrorCode.SESSION_ENDED, "session " + mine + " has ended"),
          Payload.EMPTY);
      return null;
    }
    Request sent = ofSession ? request.toBuilder().setSession(mine).build() : named(request);
    boolean mutation = change && request.getSequence() == 0;
    ReplyHandler observed =
        (reply, body) -> {
          // A change may be given up though its session lives. The next renewal tells.
          if (mine != 0 && !outlasts && Replies.code(reply) == ErrorCode.SESSION_ENDED) {
            enter(() -> onSessionEnded(reply.getMessage()));
          }
          onReply.onReply(reply, body);
        };
    MasterCall call = new MasterCall(way, sequences, mutation, sent, payload, timeoutNs, observed);
    if (outlasts) {
      call.follow(succession);
    }
    call.attempt();
    return call;
  }

  /**
   * Gives all tries to open a session one number, so that the master opens one (P11). Adds the
   * feature level that this software knows (P19).
   */
  private Request named(Request request) {
    if (!request.hasOpenSession()) {
      return request;
    }
    Request.Builder named = request.toBuilder();
    OpenSession.Builder open = named.getOpenSessionBuilder();
    open.setVersion(Build.current(open.getVersion()).text());
    if (open.getAttempt() == 0) {
      open.setAttempt(way.random().nextLong());
    }
    return named.build();
  }

  /**
   * Changes the namespace. The master executes the change once, however often it is sent. Blocks,
   * so do not call this on the agent.
   */
  public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
    return ask(request.build(), timeoutNs);
  }

  /** Waits for the answer, and throws if its code is not OK. Do not call this on the agent. */
  public Reply ask(Request request, long timeoutNs) throws Outcome {
    return Replies.orThrow(askAny(request, timeoutNs));
  }

  /**
   * Like {@link #ask}, but also returns refusals, since some carry results (that of a Walk does).
   */
  public Reply askAny(Request request, long timeoutNs) throws Outcome {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    MasterCall call =
        begin(
            request,
            Payload.EMPTY,
            timeoutNs,
            (reply, payload) -> {
              payload.release();
              answer.complete(reply);
            });
    if (!waits.test(answer, timeoutNs + SLACK_NS)) {
      if (call != null) {
        call.giveUp();
      }
      throw new Outcome(ErrorCode.TIMED_OUT, "the wait for the master ended without an answer");
    }
    return answer.join();
  }

  private static boolean await(CompletableFuture<?> answer, long timeoutNs) {
    try {
      answer.get(timeoutNs, TimeUnit.NANOSECONDS);
      return true;
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException | TimeoutException _) {
      return false;
    }
  }

  /** On the agent; once. */
  private void onSessionEnded(String reason) {
    if (!ended) {
      ended = true;
      renewal.stop();
      listeners.forEach(listener -> listener.onSessionEnded(reason));
    }
  }

  private void enter(Runnable task) {
    way.agent().deliver(task);
  }

  private final class RenewalListener implements SessionRenewal.Listener {
    @Override
    public void onRenewed(long sentNs, RenewSessionReply reply) {
      level = Math.max(level, reply.getLevel());
      fileCounts.setWanted(reply.getWantsFiles(), way.nowNs());
      way.leader().onMasters(reply.getMastersList());
      listeners.forEach(listener -> listener.onReclaimRight(reply.getReclaimRight()));
      listeners.forEach(listener -> listener.onLeaseBudget(reply.getLeaseBudget()));
      listeners.forEach(listener -> listener.onGrowthTerms(reply.getGrowth()));
      listeners.forEach(
          listener -> listener.onRenewed(sentNs, reply.getLockdTerm(), reply.getEpochsList()));
    }

    @Override
    public void onEnded(String reason) {
      onSessionEnded(reason);
    }
  }
}
