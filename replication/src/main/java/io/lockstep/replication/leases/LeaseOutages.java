package io.lockstep.replication.leases;

import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.LockEffect;
import io.lockstep.replication.eagerlock.Result;
import io.lockstep.replication.eagerlock.State;
import io.lockstep.replication.session.MountSession;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Decides whether an outage loses the lease of a file or suspends it (I10, P33), and applies that
 * to the eager lock and its operations. Confined to the replication agent.
 */
final class LeaseOutages implements SuspendableLease.Operations {
  /** Executes the effects of the eager lock. */
  interface Owner {
    /** Queues an event behind those under way. */
    void run(Supplier<List<LockEffect>> event);

    void beforeLoss();

    void onResumed(long epoch);
  }

  private final MountSession session;
  private final EagerLock lock;
  private final LeaseOperations ops;
  private final Demand demand;
  private final Owner owner;
  private final SuspendableLease suspension;

  LeaseOutages(
      MountSession session,
      EagerLock lock,
      LeaseOperations ops,
      Demand demand,
      Owner owner,
      Function<SuspendableLease.Operations, SuspendableLease> newSuspension) {
    this.session = session;
    this.lock = lock;
    this.ops = ops;
    this.demand = demand;
    this.owner = owner;
    this.suspension = newSuspension.apply(this);
  }

  SuspendableLease suspension() {
    return suspension;
  }

  void onTick(long nowNs) {
    maybeMakeWay(nowNs);
    suspension.noteProgress();
    suspension.advance();
  }

  private void maybeMakeWay(long nowNs) {
    long held = lock.heldLease();
    long waitNs = session.keepsWork() ? Demand.WAIT_SHORT_NS : Demand.WAIT_MAX_NS;
    if (!session.keepsWork() || !suspension.isHolding()) {
      if (session.isHard() && lock.held() != null && demand.tryExpire(held, nowNs, waitNs)) {
        onExpired();
      }
    } else if (demand.hasWaited(held, nowNs, waitNs)
        && !suspension.isPaused()
        && (!suspension.hasWork()
            || suspension.isStuck()
            || demand.hasWaited(held, nowNs, Demand.WAIT_MAX_NS))) {
      suspension.giveWay();
    }
  }

  boolean isRestless() {
    return suspension.isSuspended()
        || (suspension.isHolding()
            && session.keepsWork()
            && demand.hasWaited(lock.heldLease(), session.nowNs(), 0));
  }

  void onReclaimRefused(long lease) {
    long own = suspension.fromLockd(lease);
    if (!session.keepsWork()) {
      owner.run(() -> lock.onReclaimRefused(own));
      if (own == lock.heldLease()) {
        maybeEndSuspension();
      }
    } else if (own == lock.heldLease() && suspension.isHolding()) {
      suspension.end();
    } else if (own == lock.heldLease()) {
      onExpired();
    }
  }

  void onExpired() {
    if (!session.keepsWork()) {
      lose();
      return;
    }
    suspension.onExpired();
    if (!suspension.isHolding()) {
      lose();
      ops.interruptReads();
    }
  }

  @Override
  public void lose() {
    owner.beforeLoss();
    suspension.beforeLoss();
    if (lock.held() != null && !lock.isLost()) {
      owner.run(lock::onLost);
    }
    maybeEndSuspension();
  }

  /** Follows the loss in the eager lock. Operations that have not begun wait for the next lease. */
  void maybeEndSuspension() {
    if (!suspension.isHolding()) {
      return;
    }
    owner.run(() -> {
      ops.unspareRunning();
      suspension.onLost();
      for (LockEffect.Start start : ops.takeUnstarted()) {
        LockOp<?> op = ops.get(start.tx());
        owner.run(() -> lock.onDone(op.tx, Result.OK));
        owner.run(() -> lock.onArrive(op.tx, op.lockKind(), op.range));
      }
      return List.of();
    });
  }

  @Override
  public boolean areChanging() {
    return ops.any(op -> op.running && op.isChange());
  }

  @Override
  public long nextLease() {
    return lock.nextLease();
  }

  @Override
  public void onSuspended() {
    ops.spareRunning();
    owner.run(() -> {
      ops.interruptReads();
      return List.of();
    });
  }

  @Override
  public void onResumed(long epoch) {

    demand.onResumed();
    ops.unspareRunning();
    owner.onResumed(epoch);
    owner.run(() -> {
      List<LockEffect> effects = new ArrayList<>(ops.takeUnstarted());
      if (lock.state() == State.DRAINING) {
        effects.add(new LockEffect.WriteBack(lock.heldLease()));
      }
      return effects;
    });
  }
}
