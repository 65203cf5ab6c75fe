package io.lockstep.metadata.server.sessions;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.NoteWriter;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Recalls delegations for the requests that wait for them, and decides whether a directory is
 * delegated now (P18). The log's state says who holds what, so all of this may be forgotten.
 *
 * <p>A recalled directory is not delegated again for a while. Otherwise the request that waits
 * might never get its turn, and mounts that share a directory would recall it at each change.
 *
 * <p>Each holder has a share of the recalls. Beyond it, requests for its other directories get BUSY
 * until it has given some back.
 *
 * <p>Confined to the master agent, but for what says otherwise.
 */
public final class DelegationRecalls {
  private static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final long PAUSE_MIN_NS = TimeUnit.MILLISECONDS.toNanos(50);
  private static final long PAUSE_MAX_NS = TimeUnit.SECONDS.toNanos(10);
  private static final int WAITERS_MAX = 16_384;

  private record Waiter(List<Delegation> held, long deadlineNs, Consumer<ErrorCode> then) {}

  private record Recall(long sinceNs, Party holder) {}

  /** A directory is not delegated for this long after its last recall. */
  private record Pause(long sinceNs, long lengthNs) {}

  private final MasterContext ports;
  private final Sessions sessions;
  private final Quotas quotas;
  private final LongPredicate hasRoom;
  private final List<Waiter> waiters = new ArrayList<>();

  private final Map<Delegation, Recall> recalled = new LinkedHashMap<>();
  private final long capacity;
  private final PartyShares shares;

  /** The oldest one first, which makes room. */
  private final Map<Long, Pause> pauses = new LinkedHashMap<>();

  /** The volume of which a snapshot is being cut; 0 = none. */
  private long cutting;

  private boolean ticking;

  /**
   * @param hasRoom whether a replica set will take the bytes that mounts accept for it now
   */
  public DelegationRecalls(MasterContext ports, Sessions sessions, LongPredicate hasRoom) {
    this(ports, sessions, hasRoom, Pool.RECALLED_DELEGATIONS.capacity());
  }

  public DelegationRecalls(
      MasterContext ports, Sessions sessions, LongPredicate hasRoom, long capacity) {
    this.capacity = capacity;
    this.shares = new PartyShares(capacity);
    this.ports = ports;
    this.sessions = sessions;
    this.quotas = new Quotas(ports, sessions);
    this.hasRoom = hasRoom;
  }

  /** This master no longer leads. */
  public void end() {
    List<Waiter> dropped = List.copyOf(waiters);
    waiters.clear();
    recalled.clear();
    shares.clear();
    cutting = 0;
    dropped.forEach(waiter -> waiter.then.accept(ErrorCode.NOT_LEADER));
  }

  /** By any thread. Asks whether a session may hold any directory now. */
  public void mayHold(long session, Consumer<Boolean> then) {
    ports.enter(() -> then.accept(mayHold(session)));
  }

  /** By any thread. {@code then} gets what the session may ask the log for now; null = nothing. */
  public void admit(long session, Delegate asked, Consumer<@Nullable Delegate> then) {
    ports.enter(() -> {
      boolean may = mayHold(session) && !isPaused(asked.getDirectory());
      List<Long> also = asked.getAlsoList().stream().filter(each -> !isPaused(each)).toList();
      then.accept(may ? asked.toBuilder().clearAlso().addAllAlso(also).build() : null);
    });
  }

  private boolean mayHold(long session) {
    return sessions.volume(session) != cutting
        && quotas.allowsDelegations(sessions.volume(session))
        && hasRoom.test(sessions.setForCreate(session));
  }

  private boolean isPaused(long directory) {
    Pause pause = pauses.get(directory);
    return pause != null && ports.nowNs() - pause.sinceNs < pause.lengthNs;
  }

  /** By any thread. {@code then} gets OK when all of these are given back. */
  public void recall(List<Delegation> held, long timeoutNs, Consumer<ErrorCode> then) {
    ports.enter(() -> add(new Waiter(held, ports.nowNs() + timeoutNs, then)));
  }

  /** Recalls all delegations of a volume, and grants none there until {@link #resume}. */
  public void suspend(long volume, long timeoutNs, Consumer<ErrorCode> then) {
    cutting = volume;
    List<Delegation> held = ports.read(state -> Delegations.inVolume(state, volume));
    if (held == null || held.isEmpty()) {
      then.accept(ErrorCode.OK);
    } else {
      add(new Waiter(held, ports.nowNs() + timeoutNs, then));
    }
  }

  public void resume() {
    cutting = 0;
  }

  /**
   * The sessions that ignore a recall, and so have to end. A holder may first wait for the leases
   * of its new files, so it has longer than the holder of a lease.
   */
  public List<Long> stubborn() {
    // With the rest of its life, such a session ends after the time of two operations.
    long operationNs = ports.times().operationNs();
    long limitNs = operationNs + Math.max(0, operationNs - ports.times().leaseLifeNs());
    return recalled.entrySet().stream()
        .filter(recall -> ports.nowNs() - recall.getValue().sinceNs > limitNs)
        .map(recall -> recall.getKey().getSession())
        .distinct()
        .toList();
  }

  /** By any thread. Logs what a mount sees in another session's directory (P32). */
  public void noteSeen(NoteWriter note, Consumer<Reply> then) {
    ports.submit(LogOperation.newBuilder().setNoteWriter(note), then::accept);
  }

  /** By any thread. The log has ended delegations. */
  public void onGivenBack() {
    ports.enter(this::answer);
  }

  private void add(Waiter waiter) {
    if (waiters.size() >= WAITERS_MAX) {
      waiter.then.accept(ErrorCode.BUSY);
      return;
    }
    if (waiter.held.stream().noneMatch(this::isHeld)) {
      waiter.then.accept(ErrorCode.OK);
      return;
    }
    if (waiter.held.stream().allMatch(this::tryRecall)) {
      waiters.add(waiter);
    } else {
      waiter.then.accept(ErrorCode.BUSY);
    }
    maybeTick();
  }

  private boolean tryRecall(Delegation held) {
    if (recalled.containsKey(held)) {
      return true;
    }
    Party holder = sessions.party(held.getSession());
    // A snapshot or a quota recalls all of a session with one entry, and must not be refused.
    if (held.getDirectory() != 0 && shares.room(holder) == 0) {
      return false;
    }
    shares.take(holder, 1);
    recalled.put(held, new Recall(ports.nowNs(), holder));
    pause(held.getDirectory(), 2);
    push(held);
    return true;
  }

  private void forget(Delegation held) {
    shares.giveBack(recalled.remove(held).holder, 1);
  }

  private boolean isHeld(Delegation delegation) {
    return Boolean.TRUE.equals(ports.read(state -> Delegations.isHeld(state, delegation)));
  }

  /** Begins the pause of a directory anew, this many times as long as before. */
  private void pause(long directory, int times) {
    if (directory != 0) {
      Pause before = pauses.remove(directory);
      long lengthNs =
          before == null ? PAUSE_MIN_NS : Math.min(times * before.lengthNs, PAUSE_MAX_NS);
      pauses.put(directory, new Pause(ports.nowNs(), lengthNs));
      if (pauses.size() > capacity) {
        pauses.remove(pauses.keySet().iterator().next());
      }
    }
  }

  private void push(Delegation held) {
    sessions.pushTo(held.getSession(), Push.newBuilder().setRecallDelegation(held).build());
  }

  /** Answers the requests that need not, or cannot, wait any longer. */
  private void answer() {
    for (Delegation held : List.copyOf(recalled.keySet())) {
      if (!isHeld(held)) {
        forget(held);
        pause(held.getDirectory(), 1);
      }
    }
    List<Waiter> all = List.copyOf(waiters);
    waiters.clear();
    for (Waiter waiter : all) {
      if (waiter.held.stream().noneMatch(recalled::containsKey)) {
        waiter.then.accept(ErrorCode.OK);
      } else if (ports.nowNs() - waiter.deadlineNs >= 0) {
        waiter.then.accept(ErrorCode.LEASE_TIMEOUT);
      } else {
        waiters.add(waiter);
      }
    }
  }

  private void maybeTick() {
    if (!ticking && !(waiters.isEmpty() && recalled.isEmpty() && pauses.isEmpty())) {
      ticking = true;
      ports.after(TICK_NS, this::tick);
    }
  }

  /** Repeats the recalls, and notices the end of a holder's session. */
  private void tick() {
    ticking = false;
    answer();
    // After a snapshot, a session may take new delegations before it has given back all old ones.
    for (Delegation held : List.copyOf(recalled.keySet())) {
      if (held.getDirectory() == 0
          && waiters.stream().noneMatch(waiter -> waiter.held.contains(held))) {
        forget(held);
      }
    }
    recalled.keySet().forEach(this::push);
    pauses.values().removeIf(pause -> ports.nowNs() - pause.sinceNs >= 2 * PAUSE_MAX_NS);
    maybeTick();
  }
}
