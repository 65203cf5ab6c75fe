package io.lockstep.simulation.work;

import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.vfs.Vfs;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;

/**
 * Lets the calls of one application wait without a deadline, and checks that none fails only for
 * time (I10). Now and then, a waiting call is killed, and the application goes on as a new program
 * would. Confined to its fiber.
 */
final class HardMountCalls implements CallWait.Program, AutoCloseable {
  private static final Set<ErrorCode> PASSING =
      EnumSet.of(
          ErrorCode.TIMED_OUT,
          ErrorCode.LEASE_TIMEOUT,
          ErrorCode.DISCONNECTED,
          ErrorCode.SET_CLOSED,
          ErrorCode.NOT_ENOUGH_REPLICAS,
          ErrorCode.NOT_LEADER,
          ErrorCode.IN_GRACE,
          ErrorCode.BUSY,
          ErrorCode.CONFLICT,
          ErrorCode.CLOSING);

  /** One of so many looks finds a mortal program killed. */
  private static final int LOOKS_PER_KILL = 8;

  private final Vfs vfs;
  private final Progress progress;
  private final Random chance;
  private final OperationLog.Slot slot;
  private boolean mortal;
  private boolean killed;

  HardMountCalls(Vfs vfs, Progress progress, Random chance) {
    this.vfs = vfs;
    this.progress = progress;
    this.chance = chance;
    this.slot = vfs.operations().enlist(this);
    begin(false);
  }

  /** Begins a step of work. */
  void begin(boolean mayBeKilled) {
    mortal = mayBeKilled && progress.allowsKills() && chance.nextInt(4) == 0;
    killed = false;
    slot.begin(OperationLog.Kind.WRITE, 0, 0, vfs.clock().nowNs());
  }

  /** No call is killed in a calm phase: that would hide one that hangs. */
  @Override
  public boolean hasLeft() {
    killed = mortal && !progress.isDone() && chance.nextInt(LOOKS_PER_KILL) == 0;
    return killed;
  }

  boolean isKilled() {
    return killed;
  }

  void onFailed(String what, Outcome failure) {
    Check.that(
        killed || !PASSING.contains(failure.code()),
        "I10: %s has failed instead of waiting: %s %s",
        what,
        failure.code(),
        failure.getMessage());
    begin(false);
  }

  @Override
  public void close() {
    vfs.operations().retire(slot);
  }
}
