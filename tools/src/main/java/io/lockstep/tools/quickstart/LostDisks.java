package io.lockstep.tools.quickstart;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.LostStorage;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.Retirement;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Rebuilds the replicas of storage daemons whose directories were lost, as {@code lockstep storage
 * replace} does. Immutable.
 */
final class LostDisks {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);

  /** The master counts a killed daemon as alive for some seconds. */
  private static final long SILENCE_NS = TimeUnit.SECONDS.toNanos(20);

  private LostDisks() {}

  /** Returns at once if no directory was lost, else when all replicas are complete again. */
  static void rebuild(AdminConnection connection, Consumer<String> progress) throws Outcome {
    long deadlineNs = System.nanoTime() + SILENCE_NS;
    ClusterStatusReply status = connection.status(ASK_NS);
    // A rebuilt daemon is still listed until the master forgets it.
    Set<ByteString> ordered = new HashSet<>();
    while (LostStorage.hasSecond(status, ClusterDirectory.STORAGES)
        && System.nanoTime() - deadlineNs < 0) {
      List<LostStorage> lost = LostStorage.of(status);
      for (LostStorage each : lost) {
        if (ordered.add(each.lost().getDaemon())) {
          rebuild(connection, each, progress);
        }
      }
      LockSupport.parkNanos(POLL_NS);
      status = connection.status(ASK_NS);
    }
  }

  private static void rebuild(
      AdminConnection connection, LostStorage lost, Consumer<String> progress) throws Outcome {
    String name = lost.lost().getName();
    progress.accept(name + " has lost its data: rebuilding it from the others");
    Rebuild.order(
        connection,
        lost.lost().getDaemon(),
        Retirement.newBuilder().setSuccessor(lost.back().getDaemon()).build());
    try {
      Rebuild.await(connection, lost.lost().getDaemon(), _ -> {});
      progress.accept(name + " has all replicas again");
    } catch (UserError e) {
      // The cluster works all the same, and the master goes on.
      progress.accept(name + " is not complete yet: " + e.getMessage());
    }
  }
}
