package io.lockstep.replication.eagerlock;

import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The eager lock to run: that of GlusterFS's AFR before or after the fix of its issue 4425, or
 * Lockstep's. In AFR a flush runs in two steps, with the inode unlocked between them. The first
 * cancels the timer of the parked transaction. The second ({@link #wake}) does what the timer would
 * have done. Before the fix, nobody was responsible for the lock in between. Immutable.
 */
public enum EagerLockVariant {
  /** The flush cancels the timer. Only its second step flags the release. */
  AFR_BEFORE(new AfrBefore()),
  /** The flush cancels the timer and flags the release in the same step. */
  AFR_AFTER(new AfrAfter()),
  /** The flush leaves the lock alone. */
  LOCKSTEP(EagerLockRules.PRODUCTION);

  private final EagerLockRules rules;

  EagerLockVariant(EagerLockRules rules) {
    this.rules = rules;
  }

  /** The variant with this name on the command line. */
  public static Optional<EagerLockVariant> named(String name) {
    return Arrays.stream(values()).filter(variant -> variant.toString().equals(name)).findFirst();
  }

  public EagerLockRules rules() {
    return rules;
  }

  /** Whether lockd also follows AFR's rules, as in {@code repro.AfrLeaseRules}. */
  public boolean isHistoric() {
    return this != LOCKSTEP;
  }

  /** The second step of a flush. Does nothing if the lock is owned again. */
  public List<LockEffect> wake(EagerLock lock) {
    boolean nobodyOwns = lock.state() == State.PARKED && !lock.isTimerArmed();
    return isHistoric() && nobodyOwns ? lock.onRecall(lock.heldLease()) : List.of();
  }

  @Override
  public String toString() {
    return name().toLowerCase(java.util.Locale.ROOT).replace('_', '-');
  }

  /** AFR 4.1 to 11.1. Immutable. */
  private static final class AfrBefore implements EagerLockRules {
    @Override
    public void onFlushOfParked(Parked parked) {
      parked.cancelTimer();
    }

    /** A write that finds neither a timer nor an owner requests a second lock from lockd. */
    @Override
    public boolean joinsParked(boolean timerArmed) {
      return timerArmed;
    }
  }

  /** AFR since its pull request 4426. Immutable. */
  private static final class AfrAfter implements EagerLockRules {
    @Override
    public void onFlushOfParked(Parked parked) {
      parked.release("flush");
    }

    @Override
    public boolean joinsParked(boolean timerArmed) {
      return timerArmed;
    }
  }
}
