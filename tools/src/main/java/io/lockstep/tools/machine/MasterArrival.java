package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.StartDeadline;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Waits until the master of this machine follows the leader. One with a former directory is ready
 * before that, and stops if its log does not fit (P30). Confined to its caller.
 */
record MasterArrival(LocalCluster cluster, AdminConnection connection) {
  private static final long WAIT_S = 60;
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(3);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  void await(String name) throws IOException, UserError {
    StartDeadline deadline =
        cluster.deadline(TimeUnit.SECONDS.toNanos(WAIT_S), ClusterDirectory.MASTER);
    long goal = Long.MAX_VALUE;
    while (!deadline.isOver(System.nanoTime())) {
      Optional<ReadyFile> own = cluster.ready(ClusterDirectory.MASTER);
      if (own.isEmpty()) {
        throw UserError.failed(
            "the master has stopped: %s; then repeat this command",
            cluster.lastWords(ClusterDirectory.MASTER));
      }
      try {
        ListMastersReply leader = list(connection.status(ASK_NS).getLeader());
        goal = Math.min(goal, leader.getApplied());
        if (leader.getMastersList().stream().anyMatch(row -> row.getMaster().equals(name))
            && list(own.get().address()).getApplied() >= goal) {
          return;
        }
      } catch (Outcome _) {
        // The next round shows whether the master has stopped.
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
    throw UserError.failed(
        "the master runs, but has not caught up with a leader after %d s; next: lockstep doctor",
        deadline.elapsedS(System.nanoTime()));
  }

  private ListMastersReply list(String address) throws Outcome, UserError {
    Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
    try (AdminConnection one =
        AdminConnection.open(
            new ClusterAddress(List.of(address), cluster.directory().secretFile()))) {
      return one.ask(list, ASK_NS).getListMasters();
    }
  }
}
