package io.lockstep.metadata.sets;

import io.lockstep.core.SizeRules;

/**
 * The decisions of a {@link ReplicaSetController} that implement protocol rules. They are separate
 * from the bookkeeping so that a test can change one and show what fails without it. Production
 * uses {@link #PRODUCTION}. Immutable.
 */
public class ControllerRules {
  public static final ControllerRules PRODUCTION = new ControllerRules();

  protected ControllerRules() {}

  /** The decisions about which daemons are members (P9, P23). */
  public PlacementRules placement() {
    return PlacementRules.PRODUCTION;
  }

  /** The decisions about sizes (I15). */
  public SizeRules sizes() {
    return SizeRules.PRODUCTION;
  }

  /** P14: whether answers that show a changed name wait until no mount has the old state. */
  public boolean withholdsNames() {
    return true;
  }

  /** With so many objects, a set leaves new files to others. */
  public long targetObjects() {
    return 1_000_000;
  }

  /** P3: whether a member that the log calls RW is out of step after a restart. */
  protected boolean isOutOfStep(boolean restarted) {
    return restarted;
  }

  /**
   * P8: whether a member in step may be marked ERR because of a report.
   *
   * @param heard whether the master still hears the member, or hears no other member in step that
   *     could replace it
   */
  protected boolean mayCondemn(int readersLeft, int minReplicas, boolean heard) {
    return readersLeft >= minReplicas || (readersLeft >= 1 && !heard);
  }

  /** P8: whether a daemon that has been silent for so long may be only overloaded. */
  protected boolean mayBeSlow(long silenceNs, ControllerTimes times) {
    return silenceNs <= times.patienceNs();
  }

  /**
   * P8: whether the master calls a member itself before it believes a mount.
   *
   * @param alone whether one of several machines alone cannot reach the member
   */
  protected boolean doubtsMount(boolean alone) {
    return alone;
  }

  /** P9: whether every RW member refuses older epochs, so that heal may begin or end. */
  protected boolean isBarrierUp(boolean allAdopted) {
    return allAdopted;
  }

  /** P9: whether a member that reports that it is healed is really in step. */
  protected boolean isHealed(boolean noPendingMarkLeft) {
    return noPendingMarkLeft;
  }
}
