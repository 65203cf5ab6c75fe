package io.lockstep.replication.members;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.core.SetConfig;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.session.Waits;
import io.lockstep.replication.transaction.Transaction;
import io.lockstep.replication.transaction.TransactionEffect;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportMember;
import io.lockstep.wire.message.Request;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Executes one {@link Transaction}: sends its messages, reports members, fetches configurations,
 * and ends it at its deadline. That of a hard mount has none, and ends with its lease (I10).
 * Confined to the replication agent.
 */
public final class TransactionRunner {
  /** Makes the request to a member. Epoch and absent members change with the configuration. */
  public interface Message {
    Request request(long epoch, List<Integer> absent);

    /** Takes the reply of a member. Called several times if the member is asked again. */
    default void onReply(Reply reply) {}

    /** Whether the request needs a lease that has ended. It is then neither sent nor confirmed. */
    default boolean hasLostItsLease() {
      return false;
    }

    /** Null for a request that needs no lease, and may be executed twice. */
    default @Nullable Pausable lease() {
      return null;
    }

    /** See {@link Transaction#askHealingLast}. */
    default boolean asksHealingLast() {
      return false;
    }

    /** The epoch at which its lease was granted, or a later one. */
    default long epochMin() {
      return 0;
    }

    /** Whether a full member is asked again for a while, because its replica may move (P26). */
    default boolean waitsForRoom() {
      return false;
    }

    /** Null unless the payload has travelled ahead of this write (P44). */
    default @Nullable Staging staging() {
      return null;
    }
  }

  /**
   * What the members have to do.
   *
   * @param payload the caller keeps it until the transaction is done
   */
  record Work(long set, Message message, Payload payload) {}

  private static final Set<ErrorCode> REFUSALS =
      Set.of(ErrorCode.BUSY, ErrorCode.STALE_EPOCH, ErrorCode.SET_CLOSED, ErrorCode.CLOSING);

  private static final long STALL_NS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long PAUSE_MIN_NS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private final MountSession session;
  private final WriteBundler bundler;
  private final Members members;
  private final ConfigCache configs;
  private final long set;
  private final Message message;
  private final Payload payload;
  private final Consumer<TransactionEffect.Done> onDone;
  private final Transaction transaction;
  private final long deadlineNs;
  private final long roomDeadlineNs;
  private final ArrayDeque<List<TransactionEffect>> effects = new ArrayDeque<>();
  private boolean running;

  /** Runs when the members of {@link #timedRound} are late. */
  private Agent.Timer overdue = () -> {};

  private int timedRound;
  private long roundSentNs;

  private final @Nullable Pausable lease;

  /** What has happened while the lease was paused. The timers stop there, so this stays short. */
  private final List<Runnable> postponed = new ArrayList<>();

  /** Since when each member has not answered, though the master has heard enough of them. */
  private final Map<Integer, Long> unansweredNs = new HashMap<>();

  /** The way of the last request to each member. */
  private final Map<Integer, Members.Route> routes = new HashMap<>();

  private int retakes;

  private final RetryPause pauses = new RetryPause(PAUSE_MIN_NS, PAUSE_MAX_NS);

  TransactionRunner(
      MountSession session,
      WriteBundler bundler,
      Members members,
      Transaction transaction,
      Work work,
      Consumer<TransactionEffect.Done> onDone) {
    this.session = session;
    this.bundler = bundler;
    this.members = members;
    this.configs = members.configs();
    this.set = work.set;
    this.message = work.message;
    this.payload = work.payload;
    this.onDone = onDone;
    this.roomDeadlineNs = session.operationDeadlineNs();
    this.deadlineNs = transaction.isHard() ? session.nowNs() + Waits.ENDLESS_NS : roomDeadlineNs;
    this.transaction = transaction;
    this.lease = message.lease();
    this.retakes = lease == null ? 0 : lease.retakes();
  }

  void start() {
    unlessPaused(() -> run(transaction.begin()));
  }

  /** For how long a member of this set has not answered. */
  long unansweredForNs(long ofSet) {
    long nowNs = session.nowNs();
    return ofSet != set || isPaused()
        ? 0
        : unansweredNs.entrySet().stream()
            .mapToLong(each ->
                Math.min(nowNs - each.getValue(), members.sinceBusyNs(routes.get(each.getKey()))))
            .max()
            .orElse(0);
  }

  /** The master misses the members of these sets, too. */
  void onSilent(Set<Long> sets) {
    if (sets.contains(set)) {
      excuseMembers();
    }
  }

  private void excuseMembers() {
    unansweredNs.replaceAll((_, _) -> session.nowNs());
  }

  private boolean isPaused() {
    return !postponed.isEmpty() || (lease != null && lease.isPaused());
  }

  private void unlessPaused(Runnable event) {
    if (!isPaused()) {
      event.run();
      return;
    }
    postponed.add(event);
    if (postponed.size() == 1) {
      lease.afterPause(this::onPauseEnded);
    }
  }

  /** This lease is paused from now on. */
  @SuppressWarnings("ReferenceEquality") // Only this very lease counts.
  void onPaused(Pausable changed) {
    if (changed == lease && postponed.isEmpty()) {
      unlessPaused(() -> {});
    }
  }

  private void onPauseEnded() {
    List<Runnable> events = List.copyOf(postponed);
    postponed.clear();
    excuseMembers();
    if (message.hasLostItsLease()) {
      run(transaction.onLeaseLost());
    } else if (retakes != lease.retakes()) {
      retakes = lease.retakes();
      repeat();
    } else {
      events.forEach(Runnable::run);
      onConfig();
    }
  }

  private void repeat() {
    unansweredNs.clear();
    run(transaction.repeat(configs.view(set).config()));
  }

  private boolean isHung() {
    return !transaction.isDone() && unansweredForNs(set) >= session.times().operationNs();
  }

  /** A replica set has a newer configuration. */
  void onConfig(long changedSet) {
    if (changedSet == set) {
      unansweredNs.clear();
      onConfig();
    }
  }

  private void onConfig() {
    if (!isPaused()) {
      run(transaction.onConfig(configs.view(set).config()));
    }
  }

  private void run(List<TransactionEffect> next) {
    effects.add(next);
    if (running) {
      return;
    }
    running = true;
    while (!effects.isEmpty()) {
      for (TransactionEffect effect : effects.poll()) {
        execute(effect);
      }
    }
    running = false;
  }

  private void execute(TransactionEffect effect) {
    switch (effect) {
      case TransactionEffect.Send send -> send(send);
      case TransactionEffect.Report report -> report(report);
      case TransactionEffect.FetchConfig _ -> configs.fetch(set, this::onConfig);
      case TransactionEffect.Pause(int pause) -> pause(pause);
      case TransactionEffect.Done done -> {
        overdue.cancel();
        onDone.accept(done);
      }
    }
  }

  private void send(TransactionEffect.Send send) {
    if (message.hasLostItsLease()) {
      RareBranch.LEASE_LOST_BEFORE_SEND.reach();
      run(transaction.onLeaseLost());
      return;
    }
    if (send.round() != timedRound) {
      timedRound = send.round();
      roundSentNs = session.nowNs();
      armOverdue();
    }
    unansweredNs.putIfAbsent(send.member(), session.nowNs());
    Request request = message.request(send.epoch(), send.absent());
    BooleanSupplier suspended = () -> lease != null && lease.isSuspended();
    Consumer<Reply> then = reply -> unlessPaused(() -> onReply(send, reply));
    Staging staging = message.staging();
    routes.put(
        send.member(),
        staging != null
            ? bundler.callStaged(
                configs.view(set), send.member(), request, staging, suspended, then)
            : bundler.call(configs.view(set), send.member(), request, payload, suspended, then));
  }

  private void armOverdue() {
    armOverdue(session.times().memberCallNs());
  }

  private void armOverdue(long delayNs) {
    int round = timedRound;
    long leftNs = deadlineNs - session.nowNs();
    overdue.cancel();
    long dueNs = session.nowNs() + Math.min(delayNs, leftNs);
    overdue = session.schedule(Math.min(delayNs, leftNs), () -> onOverdue(round, dueNs));
  }

  private void onOverdue(int round, long dueNs) {
    if (round != timedRound || transaction.isDone()) {
      return;
    }
    // A mount that has stood still itself may have yet to send the request, or to read the answer.
    long graceNs = Math.max(graceNs(), session.nowNs() - dueNs > STALL_NS ? 2 * STALL_NS : 0);
    if (isPaused()) {
      unlessPaused(this::armOverdue);
    } else if (message.hasLostItsLease()) {
      run(transaction.onLeaseLost());
    } else if (deadlineNs - session.nowNs() <= 0) {
      run(transaction.onDeadline());
    } else if (graceNs > 0) {
      armOverdue(graceNs);
      run(transaction.onExtended());
    } else {
      armOverdue();
      run(transaction.onOverdue());
      if (session.keepsWork() && isHung()) {
        if (lease == null) {
          repeat();
        } else {
          lease.onUnanswered(this::isHung);
        }
      }
    }
  }

  /**
   * The time until a member is late. Moving up behind earlier transfers does not count (P8), nor
   * does waiting for other clients (P46).
   */
  private long graceNs() {
    long callNs = session.times().memberCallNs();
    SetView view = configs.view(set);
    return unansweredNs.keySet().stream()
        .mapToLong(member ->
            callNs
                - Math.min(
                    members.sinceProgressNs(view, member, roundSentNs).orElse(callNs),
                    members.sinceBusyNs(routes.get(member))))
        .min()
        .orElse(0);
  }

  private void onReply(TransactionEffect.Send send, Reply reply) {
    SetConfig newer = null;
    if (reply.hasConfig() && reply.getConfig().getSet() == set) {
      SetView view = configs.learn(reply.getConfig());
      newer = view == null ? null : view.config();
    }
    if (transaction.isDone()) {
      return;
    }
    if (message.hasLostItsLease()) {
      RareBranch.LEASE_LOST_BEFORE_ANSWER.reach();
      run(transaction.onLeaseLost());
      return;
    }
    if (Replies.code(reply) != ErrorCode.DISCONNECTED) {
      unansweredNs.remove(send.member());
    }
    message.onReply(reply);
    run(
        transaction.onReply(
            send.round(),
            send.member(),
            waitsForRoom(reply) ? ErrorCode.BUSY : codeOf(reply),
            newer));
  }

  /** The last third of the time is left for reporting the member, or for failing. */
  private boolean waitsForRoom(Reply reply) {
    boolean waits =
        Replies.code(reply) == ErrorCode.NO_SPACE
            && message.waitsForRoom()
            && roomDeadlineNs - session.nowNs() > session.times().operationNs() / 3;
    if (waits) {
      RareBranch.SEGMENT_WAITS_FOR_ROOM.reach();
    }
    return waits;
  }

  /**
   * A member that could not sync an object has failed. One that is stopping or has just started
   * only refuses, and the transaction of a hard mount waits for it.
   */
  private ErrorCode codeOf(Reply reply) {
    if (!Replies.isOk(reply) || reply.getSyncObjects().getFailuresCount() == 0) {
      return Replies.code(reply);
    }
    List<ErrorCode> failures =
        reply.getSyncObjects().getFailuresList().stream()
            .map(failure -> ErrorCode.ofNumber(failure.getCode()))
            .filter(code -> code != ErrorCode.OBJECT_DELETED && code != ErrorCode.NOT_FOUND)
            .toList();
    if (failures.isEmpty()) {
      return ErrorCode.OK;
    }
    return transaction.isHard() && REFUSALS.containsAll(failures)
        ? failures.getFirst()
        : ErrorCode.IO_ERROR;
  }

  private void report(TransactionEffect.Report report) {
    session.counters().add(Counters.Phase.REPORTS);
    ReportMember body =
        ReportMember.newBuilder()
            .setSet(set)
            .setEpoch(report.epoch())
            .setMember(report.member())
            .setIncarnation(report.incarnation())
            .setCode(report.code().number())
            .setReason(report.code().name())
            .build();
    session.ask(
        Request.newBuilder().setReportMember(body).build(),
        Math.max(1, Math.min(session.times().memberCallNs(), deadlineNs - session.nowNs())),
        reply -> unlessPaused(() -> onReportAnswered(report.member(), reply)));
  }

  private void onReportAnswered(int member, Reply reply) {
    reply.getSetConfigs().getSetsList().forEach(configs::learn);
    SetConfig newest = configs.view(set).config();
    ErrorCode code = Replies.code(reply);
    boolean awaitsReclaimer = code == ErrorCode.SESSION_ENDED && session.keepsWork();
    run(transaction.onReportAnswered(member, awaitsReclaimer ? ErrorCode.BUSY : code, newest));
  }

  private void pause(int pause) {
    if (transaction.isHard() && message.hasLostItsLease()) {
      run(transaction.onLeaseLost());
      return;
    }

    long leftNs = deadlineNs - session.nowNs();
    if (leftNs <= 0) {
      run(transaction.onDeadline());
      return;
    }
    session.schedule(
        Math.min(pauses.nextNs(), leftNs),
        () -> unlessPaused(() -> run(transaction.onPause(pause))));
  }
}
