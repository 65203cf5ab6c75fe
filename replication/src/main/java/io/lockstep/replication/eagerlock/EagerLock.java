package io.lockstep.replication.eagerlock;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.replication.eagerlock.OperationQueues.Owner;
import io.lockstep.replication.eagerlock.OperationQueues.Tx;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps the lease of one file in one mount, and shares it among all operations of that mount on the
 * file (I2).
 *
 * <p>An operation that runs under the lease is an owner. A new operation joins the held lease,
 * unless it overlaps the range of an owner: then it waits for that owner. Once the lease is to be
 * released, new operations are frozen: they wait for the next lease. Both queues are first come,
 * first served.
 *
 * <pre>
 *   IDLE --arrive--> ACQUIRING --granted--> ACTIVE &lt;--arrive/last done--> PARKED
 *    ^                                         | recall, failure, loss       | recall, idle timer
 *    +--released-- RELEASING &lt;--last done-- DRAINING &lt;----------------------+
 * </pre>
 *
 * <p>The rule that GlusterFS broke: the transition that leaves PARKED cancels the timer. The same
 * transition also starts an owner, asks for an upgrade, or sets the release flag ({@link Drain}).
 * {@link #checkInvariant} holds after every event.
 *
 * <p>The lease does not depend on dirty marks and fsync. A flush, fsync or close only asks for a
 * post-op. That ends the cycle, not the lease: an operation that arrives meanwhile starts in the
 * next cycle. The post-op starts when the last transaction of its cycle is done.
 *
 * <p>This class holds the transitions. The state is in {@link HeldLease}, {@link AskedLease},
 * {@link Drain}, {@link Timer}, {@link OperationQueues} and {@link Cycles}. Lease ids rise (P4).
 * Timers and answers carry ids, and stale ones are ignored.
 *
 * <p>Confined to the replication agent.
 */
public final class EagerLock {
  private final EagerLockRules rules;

  private State state = State.IDLE;
  private final HeldLease held;
  private final AskedLease asked;
  private final Drain drain;
  private final Timer timer;
  private final OperationQueues operations;
  private final Cycles cycles;

  private List<LockEffect> effects = new ArrayList<>();

  /**
   * @param leaseBase lease ids will be greater than this
   * @param rules tests and reproductions of bugs use other decisions than production
   */
  public EagerLock(long leaseBase, EagerLockRules rules) {
    this.rules = rules;
    held = new HeldLease();
    asked = new AskedLease(leaseBase);
    drain = new Drain();
    timer = new Timer();
    operations = new OperationQueues(rules);
    cycles = new Cycles();
  }

  private EagerLock(EagerLock from) {
    rules = from.rules;
    state = from.state;
    held = new HeldLease(from.held);
    asked = new AskedLease(from.asked);
    drain = new Drain(from.drain);
    timer = new Timer(from.timer);
    operations = new OperationQueues(from.operations);
    cycles = new Cycles(from.cycles);
  }

  /** An independent lock in the same state, for model checkers. */
  public EagerLock copy() {
    return new EagerLock(this);
  }

  // ---- operations

  /** An operation wants to run. The answer is Start or Fail, now or later. */
  public List<LockEffect> onArrive(long tx, Kind kind, Range range) {
    Tx arrived = new Tx(tx, kind, range);
    switch (state) {
      case IDLE -> {
        operations.await(arrived);
        acquire();
      }
      case ACQUIRING -> operations.await(arrived);
      case ACTIVE, PARKED -> {
        if (state == State.PARKED && !rules.joinsParked(timer.isArmed())) {
          operations.await(arrived);
          acquire();
        } else if (operations.mayStart(arrived, held.mode())) {
          timer.disarm(effects);
          start(arrived);
          becomeActive("join");
        } else {
          operations.await(arrived);
          timer.disarm(effects);
          serve();
        }
      }
      case DRAINING, RELEASING -> operations.freeze(arrived);
    }
    return take();
  }

  /**
   * The write buffer {@code parent}, which is an owner, sends bytes. This starts at once, even
   * while the lease is draining, because the drain waits for the buffer.
   */
  public List<LockEffect> onArriveUnder(long parent, long tx) {
    Check.that(operations.isOwningHold(parent), "%d is no hold that owns", parent);
    start(new Tx(tx, Kind.WRITE, Range.NONE));
    return take();
  }

  /**
   * A started operation has ended. If it failed, the other owners go on, but no operation starts
   * under this lease any more: the size is in doubt.
   */
  public List<LockEffect> onDone(long tx, Result result) {
    Owner owner = operations.end(tx);
    boolean tainted = result != Result.OK && !owner.tx().kind().isRead();
    if (tainted) {
      held.taint();
    }
    if (owner.cycle() != 0) {
      postOp(cycles.done(owner.cycle(), held.isClean()));
    }
    if (result == Result.LEASE_LOST) {
      lose();
    } else if (tainted && state == State.ACTIVE) {
      drain("failed operation", true);
    } else if (tainted) {
      drain.timeOut();
    }
    afterOwner();
    return take();
  }

  /**
   * The deadline of an operation has passed. It fails if it still waits; if it runs, nothing
   * happens.
   */
  public List<LockEffect> onDeadline(long tx) {
    if (operations.giveUp(tx)) {
      effects.add(new LockEffect.Fail(tx, ErrorCode.LEASE_TIMEOUT));
      if (state == State.ACTIVE || state == State.DRAINING) {
        serve();
      }
    }
    return take();
  }

  // ---- answers and pushes of lockd

  public List<LockEffect> onGranted(long lease, Token newToken, long newEpoch) {
    if (!isAwaited(lease)) {
      return take();
    }
    held.take(asked.mode(), lease, newToken, newEpoch);
    asked.takeSharedRecalled();
    if (asked.takeRecalledEarly()) {
      drain("recalled before the grant");
    } else {
      serve();
    }
    return take();
  }

  /** Whether a lease that came with another answer can be used: none is held or asked for. */
  public boolean mayRide(long lease) {
    return state == State.IDLE && lease >= asked.id();
  }

  /** Uses a lease that came with another answer. Only if {@link #mayRide}. */
  public List<LockEffect> onRidden(long lease, Mode mode, Token newToken, long newEpoch) {
    Check.that(mayRide(lease), "lease %d rides on %s", lease, this);
    asked.ride(lease, mode);
    become(State.ACQUIRING, "rides");
    return onGranted(lease, newToken, newEpoch);
  }

  /**
   * lockd refused the lease, or its answer is unknown. The operations that need the lease fail. If
   * lockd may have granted the lease, it is released, so that it does not stay granted without a
   * holder.
   */
  public List<LockEffect> onRefused(long lease, ErrorCode code) {
    if (!isAwaited(lease)) {
      return take();
    }
    asked.takeRecalledEarly();
    if (code == ErrorCode.STALE_LEASE && held.isHeld() && rules.losesWithUpgrade()) {
      held.lose();
    }
    if (code == ErrorCode.STALE_LEASE && operations.hasWaiting()) {
      // lockd ended this lease before its grant, for example because a recall arrived first.
      afterOwner();
      acquire();
      return take();
    }
    failWaiting(code);
    boolean doubtful = AskedLease.isDoubtful(code);
    if (held.isHeld()) {
      onUpgradeRefused(doubtful);
    } else if (doubtful) {
      held.takeDoubtful(lease);
      sendRelease();
    } else {
      idle("refused");
    }
    return take();
  }

  private void onUpgradeRefused(boolean doubtful) {
    if (doubtful) {
      asked.doubt();
    }
    if (asked.takeSharedRecalled() || held.isLost() || doubtful) {
      drain("upgrade refused");
    } else {
      serve();
    }
  }

  /** Another session needs the file. A recall that arrives before its grant is remembered. */
  public List<LockEffect> onRecall(long lease) {
    return onRecall(lease, false);
  }

  /**
   * As {@link #onRecall(long)}.
   *
   * @param now whether operations that wait already have to wait for the next lease, too
   */
  public List<LockEffect> onRecall(long lease, boolean now) {
    if (isAwaited(lease)) {
      asked.recallEarly();
    } else if (held.isHeldAs(lease)) {
      if (state == State.ACQUIRING) {
        asked.recallShared();
        afterOwner();
      } else if (state == State.ACTIVE || state == State.PARKED) {
        drain("recall", now);
      } else if (state == State.DRAINING && now) {
        drain.timeOut();
      }
    }
    return take();
  }

  public List<LockEffect> onReleased(long lease) {
    if (state == State.RELEASING && lease == held.id()) {
      idle("released");
    }
    return take();
  }

  /** The mount has lost the lease: it has expired, was fenced, or its session has ended. */
  public List<LockEffect> onLost() {
    if (held.isHeld() && state != State.RELEASING) {
      lose();
      afterOwner();
    }
    return take();
  }

  /** A new lockd refused the lease when the mount reported it. */
  public List<LockEffect> onReclaimRefused(long lease) {
    return held.isHeldAs(lease) ? onLost() : take();
  }

  // ---- time and configuration

  public List<LockEffect> onTimer(long id) {
    if (!timer.tryFire(id)) {
      return take();
    }
    if (state == State.PARKED) {
      drain("idle");
    } else {
      Check.that(state == State.DRAINING, "a timer is armed in %s", state);
      drain.timeOut();
    }
    return take();
  }

  /** The replica set has a newer configuration. Operations that start from now on use its epoch. */
  public List<LockEffect> onConfigChanged(long newEpoch) {
    held.adopt(rules.adoptedEpoch(held.epoch(), newEpoch));
    return take();
  }

  // ---- post-op

  /** Ends the cycle, so that its dirty mark can be cleared. The lease stays. */
  public List<LockEffect> onPostOpRequested() {
    endCycle();
    return take();
  }

  /**
   * A descriptor was flushed: clears its dirty marks at once. Only tests and reproductions call
   * this. Production clears many marks together, on a schedule.
   */
  public List<LockEffect> onFlush() {
    endCycle();
    if (state == State.PARKED) {
      rules.onFlushOfParked(
          new EagerLockRules.Parked() {
            @Override
            public void cancelTimer() {
              timer.disarm(effects);
            }

            @Override
            public void release(String reason) {
              drain(reason);
            }
          });
    }
    return take();
  }

  /** The post-op of that cycle has cleared the dirty mark, or has given up. */
  public List<LockEffect> onPostOpDone(long doneCycle) {
    if (cycles.postOpDone(doneCycle)) {
      endCycle();
    }
    return take();
  }

  // ---- state for others

  public State state() {
    return state;
  }

  /** The mode of the held lease, or null. It counts as held until its release is answered. */
  public Mode held() {
    return held.mode();
  }

  /** The lease held (or being released); meaningless if {@link #held} is null. */
  public long heldLease() {
    return held.id();
  }

  /** An id under which the exclusive lease that is held can be taken anew (P33). */
  public long nextLease() {
    Check.that(held.mode() == Mode.EXCLUSIVE, "no lease to take anew: %s", this);
    asked.ask(Mode.EXCLUSIVE);
    return asked.id();
  }

  public long lastLease() {
    return asked.id();
  }

  public Token token() {
    return held.token();
  }

  /**
   * Whether this lock holds the lease or may get it. If not, a recall of it is answered with
   * NOT-MINE (P4).
   */
  public boolean knows(long lease) {
    return held.isHeldAs(lease)
        || isAwaited(lease)
        || (state == State.RELEASING && lease == held.id())
        || (lease != 0 && lease == asked.doubtful() && rules.knowsDoubtful());
  }

  /** Whether operations wait for the lease that is being acquired. */
  public boolean hasWaiting() {
    return operations.hasWaiting();
  }

  public boolean isLost() {
    return held.isLost();
  }

  /** No lease is held and no operation waits: this lock can be forgotten. */
  public boolean isIdle() {
    return state == State.IDLE && !operations.isOwned() && !operations.hasFrozen();
  }

  private EagerLockView parts() {
    return new EagerLockView(state, held, asked, drain, timer, operations, cycles);
  }

  /** The state, for people. */
  public LockView view() {
    return parts().view();
  }

  /** Checks I2. Tests, model checkers and production call it after every event. */
  public void checkInvariant() {
    parts().check();
  }

  /** The whole state, one line, for people. */
  @Override
  public String toString() {
    return parts().toString();
  }

  /**
   * Lets model checkers recognise a state. Two locks with equal keys behave alike from here on,
   * except for the numbers of operations, leases, timers and cycles.
   */
  public String key() {
    return parts().key();
  }

  public boolean isTimerArmed() {
    return timer.isArmed();
  }

  /** The newest timer, armed or not; 0 = none. */
  public long lastTimer() {
    return timer.last();
  }

  /** The cycle in which new transactions start. */
  public long cycle() {
    return cycles.current();
  }

  // ---- transitions

  private boolean isAwaited(long lease) {
    return state == State.ACQUIRING && lease == asked.id();
  }

  private void acquire() {
    asked.ask(operations.wanted());
    become(State.ACQUIRING, "wanted");
    effects.add(new LockEffect.SendAcquire(asked.id(), asked.mode()));
  }

  private void start(Tx tx) {
    long startCycle = tx.kind() == Kind.WRITE ? cycles.start() : 0;
    operations.own(tx, startCycle);
    effects.add(new LockEffect.Start(tx.id(), held.id(), held.token(), startCycle, held.epoch()));
    if (tx.kind() == Kind.HOLD && state == State.DRAINING) {
      effects.add(new LockEffect.WriteBack(held.id()));
    }
  }

  /**
   * Starts the waiting operations that may run. Then the lease is active, parked, being upgraded,
   * or being released.
   */
  private void serve() {
    for (Tx tx : operations.takeWaiting()) {
      if (mayStart(tx)) {
        start(tx);
      } else {
        operations.await(tx);
      }
    }
    if (state == State.DRAINING) {
      if (!operations.isOwned()) {
        sendRelease();
      }
    } else if (operations.needsMoreThan(held.mode())) {
      acquire();
    } else if (!operations.isOwned()) {
      park();
    } else {
      becomeActive("served");
    }
  }

  private boolean mayStart(Tx tx) {
    boolean draining = state == State.DRAINING;
    return !held.isLost()
        && !(draining && drain.isOver())
        && operations.mayStart(tx, held.mode())
        && !(draining && !drain.tryStart());
  }

  private void afterOwner() {
    switch (state) {
      case ACTIVE, DRAINING -> serve();
      case ACQUIRING -> {
        if ((asked.isSharedRecalled() || held.isLost()) && !operations.isOwned()) {
          // The request for the upgrade stays in the queue of lockd, behind the session that caused
          // the recall.
          effects.add(new LockEffect.SendRelease(held.id(), true));
          held.letGo();
          asked.takeSharedRecalled();
        }
      }
      case IDLE, PARKED, RELEASING -> {}
    }
  }

  private void park() {
    become(State.PARKED, "no owners");
    timer.arm(TimerKind.IDLE, effects);
  }

  private void becomeActive(String reason) {
    if (state != State.ACTIVE) {
      become(State.ACTIVE, reason);
    }
  }

  /** Begins to release the lease, in the same step in which it stops being ACTIVE or PARKED. */
  private void drain(String reason) {
    drain(reason, false);
  }

  private void drain(String reason, boolean now) {
    timer.disarm(effects);
    drain.begin();
    if (now) {
      drain.timeOut();
    }
    become(State.DRAINING, reason);
    if (operations.isOwnedByHold()) {
      effects.add(
          held.isLost() ? new LockEffect.Drop(held.id()) : new LockEffect.WriteBack(held.id()));
    }
    serve();
    if (state == State.DRAINING) {
      timer.arm(TimerKind.DRAIN, effects);
    }
  }

  private void lose() {
    held.lose();
    if (state == State.ACTIVE || state == State.PARKED) {
      drain("lost");
    } else if (state == State.DRAINING) {
      effects.add(new LockEffect.Drop(held.id()));
    }
  }

  private void sendRelease() {
    Check.that(!operations.isOwned(), "released under its owners: %s", this);
    timer.disarm(effects);
    drain.release();
    postOp(cycles.close(held.endsClean()));
    operations.freezeWaiting();
    become(State.RELEASING, "no owners");
    if (asked.doubtful() != 0) {
      effects.add(new LockEffect.SendRelease(asked.doubtful(), true));
    }
    effects.add(new LockEffect.SendRelease(held.id(), held.endsClean()));
  }

  private void idle(String reason) {
    held.forget();
    asked.forgetDoubtful();
    drain.end();
    operations.thaw();
    become(State.IDLE, reason);
    if (operations.hasWaiting()) {
      acquire();
    }
  }

  private void failWaiting(ErrorCode code) {
    for (Tx tx : operations.takeUncovered(held.mode())) {
      effects.add(new LockEffect.Fail(tx.id(), code));
    }
  }

  private void endCycle() {
    if (held.isClean() && state != State.RELEASING) {
      postOp(cycles.end());
    }
  }

  private void postOp(long cycle) {
    if (cycle != 0) {
      effects.add(new LockEffect.PostOp(held.token(), cycle));
    }
  }

  private void become(State next, String reason) {
    Check.that(state.mayBecome(next), "%s -> %s: %s", state, next, reason);
    state = next;
  }

  private List<LockEffect> take() {
    if (effects.isEmpty()) {
      return List.of();
    }
    List<LockEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }
}
