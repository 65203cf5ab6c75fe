package io.lockstep.lockd.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.lockd.lease.LeaseEffect;
import io.lockstep.lockd.lease.NameLeases;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.RecallNames;
import io.lockstep.wire.message.ReleaseNames;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves directory leases on the thread of the caller, without a detour over the lockd agent. The
 * master needs each grant before it reads a directory, and a change that affects no other session
 * must not wait.
 *
 * <p>Messages and answers are sent after the lock is released. Their order does not matter: a
 * recall names its lease, and is repeated until it is answered.
 *
 * <p>Guarded by its own lock.
 */
final class NameServer {
  private final SessionPushes pushers;
  private final Clock clock;
  private final Consumer<LeaseEffect.AskEndSession> onStubborn;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final NameLeases leases;

  @GuardedBy("lock")
  private final Map<Long, Consumer<ErrorCode>> waiting = new HashMap<>();

  @GuardedBy("lock")
  private long lastRequest;

  /**
   * @param onStubborn called for a holder that does not release its lease; on any thread, without a
   *     lock held
   */
  NameServer(
      NameLeases leases,
      SessionPushes pushers,
      Clock clock,
      Consumer<LeaseEffect.AskEndSession> onStubborn) {
    this.leases = leases;
    this.pushers = pushers;
    this.clock = clock;
    this.onStubborn = onStubborn;
  }

  /** A transition of the state, which runs with the lock held. */
  private interface Step {
    List<LeaseEffect> run(NameLeases state);
  }

  // ---- what happens to lockd

  void onStarted(Collection<Long> sessions) {
    step(state -> state.onStarted(sessions, clock.nowNs()));
  }

  void onStopped() {
    step(NameLeases::onStopped);
  }

  void onTold(long session) {
    step(state -> state.onTold(session));
  }

  void onSessionEnded(long session) {
    step(state -> state.onSessionEnded(session));
  }

  void onTick() {
    step(state -> state.isRestless() ? state.onTick(clock.nowNs()) : List.of());
  }

  // ---- requests

  /** Serves a client that releases directory leases. */
  void release(Request request, Responder responder) {
    for (ReleaseNames.Item it : request.getReleaseNames().getLeasesList()) {
      step(state -> state.onRelease(request.getSession(), it.getDirectory(), it.getLease()));
    }
    for (RecallNames it : request.getReleaseNames().getKeptList()) {
      step(state ->
          state.onKept(
              request.getSession(),
              it.getDirectory(),
              it.getLease(),
              it.getNotice(),
              clock.nowNs()));
    }
    responder.ok();
  }

  /** See {@link Lockd#tryGrantNames}. */
  boolean tryGrant(long session, long directory, long lease) {
    synchronized (lock) {
      return directory != 0 && leases.tryGrant(session, directory, lease, clock.nowNs());
    }
  }

  /** See {@link Lockd#isReadElsewhere}. */
  boolean isReadElsewhere(long session, long directory) {
    synchronized (lock) {
      return leases.isReadElsewhere(session, directory, clock.nowNs());
    }
  }

  /** See {@link Lockd#recallEntries}. */
  void recall(
      long session,
      Collection<Long> directories,
      @Nullable ChangedEntries entries,
      long timeoutNs,
      Consumer<ErrorCode> then) {
    List<Runnable> actions = new ArrayList<>();
    synchronized (lock) {
      Set<Long> all = leases.withFormerPlaces(directories, entries);
      if (all.isEmpty()) {
        actions.add(() -> then.accept(ErrorCode.OK));
      } else {
        lastRequest++;
        waiting.put(lastRequest, then);
        long nowNs = clock.nowNs();
        long deadlineNs = nowNs + timeoutNs;
        collect(leases.onChange(lastRequest, session, all, entries, deadlineNs, nowNs), actions);
      }
    }
    actions.forEach(Runnable::run);
  }

  // ---- for people

  boolean isCrowded() {
    synchronized (lock) {
      return leases.isCrowded();
    }
  }

  List<NameLeases.Row> rows(int max) {
    synchronized (lock) {
      return leases.rows(max, clock.nowNs());
    }
  }

  /** Recalls leases by force, and returns their rows as they were before. */
  List<NameLeases.Row> clear(long session, long ageNs) {
    List<NameLeases.Row> cleared = new ArrayList<>();
    step(state -> state.onClear(session, ageNs, cleared, clock.nowNs()));
    return cleared;
  }

  private void step(Step step) {
    List<Runnable> actions = new ArrayList<>();
    synchronized (lock) {
      collect(step.run(leases), actions);
    }
    actions.forEach(Runnable::run);
  }

  @GuardedBy("lock")
  private void collect(List<LeaseEffect> effects, List<Runnable> actions) {
    for (LeaseEffect effect : effects) {
      actions.add(action(effect));
    }
  }

  @GuardedBy("lock")
  private Runnable action(LeaseEffect effect) {
    return switch (effect) {
      case LeaseEffect.AnswerChange it -> {
        Consumer<ErrorCode> then = waiting.remove(it.request());
        yield () -> then.accept(it.code());
      }
      case LeaseEffect.RecallNames it ->
          push(
              it.session(),
              RecallNames.newBuilder().setDirectory(it.directory()).setLease(it.lease()));
      case LeaseEffect.NoticeNames it ->
          push(
              it.session(),
              RecallNames.newBuilder()
                  .setDirectory(it.directory())
                  .setLease(it.lease())
                  .setNotice(it.notice())
                  .setChanged(it.changed()));
      case LeaseEffect.AskEndSession it -> () -> onStubborn.accept(it);
      default -> throw Check.unreachable("%s is no effect on names", effect);
    };
  }

  /** If the message gets lost, the recall is repeated. */
  private Runnable push(long session, RecallNames.Builder recall) {
    return () -> pushers.push(session, Push.newBuilder().setRecallNames(recall).build());
  }
}
