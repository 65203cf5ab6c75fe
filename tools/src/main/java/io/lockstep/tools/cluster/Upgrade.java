package io.lockstep.tools.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.OptionalInt;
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

  private static final Request STATUS =
      Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();

  private Upgrade() {}

  /**
   * Migrates a cluster that is below the oldest served level, and returns the level that it had.
   * Does nothing to another cluster.
   *
   * @param force also if mounts were never unmounted
   * @throws Outcome RESOURCE_BUSY, which names those mounts, or CONFLICT, which names older masters
   */
  public static OptionalInt maybeMigrate(AdminConnection connection, boolean force) throws Outcome {
    Reply said = connection.master().askAny(STATUS, ASK_NS);
    if (!said.hasClusterStatus()) {
      // A long status comes in parts.
      Replies.orThrow(said);
      return OptionalInt.empty();
    }
    int level = FeatureLevel.of(said.getClusterStatus().getLevel());
    if (level >= FeatureLevel.OLDEST_SERVED) {
      return OptionalInt.empty();
    }
    if (Replies.isOk(said)) {
      throw new Outcome(
          ErrorCode.CONFLICT,
          "the leading master, at %s, runs version %s"
              .formatted(
                  said.getClusterStatus().getLeader(), said.getClusterStatus().getVersion()));
    }
    Request.Builder raise = RAISE.toBuilder();
    raise.getRaiseLevelBuilder().setForced(force);
    connection.ask(raise.build(), ASK_NS);
    return OptionalInt.of(level);
  }

  /**
   * Returns the level that the cluster had.
   *
   * @param waitNs how long to try again while older processes prevent the raise
   * @throws Outcome CONFLICT, which names those processes
   */
  public static int run(AdminConnection connection, long waitNs) throws Outcome {
    ClusterStatusReply status = connection.status(ASK_NS);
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
