package io.lockstep.csi.rpc;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Lets a call wait for something, until shortly before its caller gives up. Immutable. */
public final class CallDeadline {
  private static final long WAIT_MAX_S = 120;
  private static final long ANSWER_MS = 500;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private final Context call = Context.current();
  private final Deadline end;

  public CallDeadline() {
    Deadline own = Deadline.after(WAIT_MAX_S, TimeUnit.SECONDS);
    Deadline callers = call.getDeadline();
    this.end =
        callers == null ? own : own.minimum(callers.offset(-ANSWER_MS, TimeUnit.MILLISECONDS));
  }

  /** Waits for a moment, or fails with ABORTED and this reason if the time is over. */
  public void pause(String reason) throws StatusException {
    if (end.isExpired() || call.isCancelled()) {
      throw refusal(Status.ABORTED, "%s; try again", reason);
    }
    LockSupport.parkNanos(PAUSE_NS);
  }
}
