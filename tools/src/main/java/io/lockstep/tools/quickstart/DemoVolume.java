package io.lockstep.tools.quickstart;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.Request;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** The volume that a new cluster gets by itself, so that there is something to mount. Immutable. */
public final class DemoVolume {
  public static final String NAME = "demo";

  /** A cluster gets the volume when it has this many storage daemons. */
  public static final int REPLICAS = 3;

  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private DemoVolume() {}

  /** Creates the volume unless it exists. Waits until enough storage daemons are registered. */
  static void ensure(AdminConnection connection, Consumer<String> progress)
      throws UserError, Outcome {
    if (exists(connection)) {
      return;
    }
    long deadlineNs = System.nanoTime() + ASK_NS;
    for (long alive = alive(connection); alive < REPLICAS; alive = alive(connection)) {
      if (System.nanoTime() - deadlineNs >= 0) {
        throw new Outcome(
            ErrorCode.TIMED_OUT,
            "only " + alive + " of " + REPLICAS + " storage daemons have registered");
      }
      LockSupport.parkNanos(POLL_NS);
    }
    create(connection, progress);
  }

  /** Creates the volume if the cluster has enough storage daemons and no volume yet. */
  public static void maybeCreate(AdminConnection connection, Consumer<String> progress)
      throws UserError, Outcome {
    ClusterStatusReply status = connection.status(ASK_NS);
    if (status.getVolumesCount() == 0 && alive(status) >= REPLICAS) {
      create(connection, progress);
    }
  }

  private static void create(AdminConnection connection, Consumer<String> progress)
      throws UserError, Outcome {
    progress.accept("creating volume " + NAME + " with " + REPLICAS + " replicas");
    Request create =
        Request.newBuilder()
            .setCreateVolume(
                CreateVolume.newBuilder()
                    .setName(NAME)
                    .setReplicas(REPLICAS)
                    .setRoot(RootOwner.ofThisUser())
                    .setRequestId(AdminConnection.newRequestId()))
            .build();
    try {
      connection.ask(create, ASK_NS);
    } catch (Outcome e) {
      // Another command has created it first.
      if (e.code() != ErrorCode.EXISTS) {
        throw e;
      }
    }
  }

  private static boolean exists(AdminConnection connection) throws Outcome {
    try {
      connection.ask(
          Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName(NAME)).build(), ASK_NS);
      return true;
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return false;
      }
      throw e;
    }
  }

  private static long alive(AdminConnection connection) throws Outcome {
    return alive(connection.status(ASK_NS));
  }

  /** The disks of one machine count once. */
  private static long alive(ClusterStatusReply status) {
    return status.getDaemonsList().stream()
        .filter(DaemonRow::getAlive)
        .map(row -> row.getMachine().isEmpty() ? row.getAddress() : row.getMachine())
        .distinct()
        .count();
  }
}
