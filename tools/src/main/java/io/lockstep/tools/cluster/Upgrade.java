package io.lockstep.tools.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Request;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Raises the feature level of a cluster to the highest that this software knows. Immutable. */
public final class Upgrade {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final Request RAISE =
      Request.newBuilder()
          .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.HIGHEST))
          .build();

  private Upgrade() {}

  /**
   * Returns the level that the cluster had.
   *
   * @param waitNs how long to try again while older processes prevent the raise
   * @throws Outcome CONFLICT, which names those processes
   */
  public static int run(AdminConnection connection, long waitNs) throws Outcome {
    ClusterStatusReply status = connection.status(ASK_NS);
    if (status.getLevel() == 0) {
      // It would not understand the request.
      throw new Outcome(
          ErrorCode.CONFLICT,
          "the leading master, at " + status.getLeader() + ", runs version " + status.getVersion());
    }
    long deadlineNs = System.nanoTime() + waitNs;
    while (true) {
      try {
        connection.ask(RAISE, ASK_NS);
        return status.getLevel();
      } catch (Outcome e) {
        if (e.code() != ErrorCode.CONFLICT || System.nanoTime() - deadlineNs >= 0) {
          throw e;
        }
        LockSupport.parkNanos(POLL_NS);
      }
    }
  }
}
