package io.lockstep.tools.cluster;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.rollout.SafetyMargin;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Asks a cluster for what {@link SafetyMargin} judges. Immutable. */
public final class ClusterSurvey {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(5);
  private static final long CATCH_UP_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final Request LIST =
      Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();

  private ClusterSurvey() {}

  /** Fails if no master leads. */
  public static SafetyMargin of(AdminConnection connection) throws Outcome {
    ClusterStatusReply status = connection.status(ASK_NS);
    ListMastersReply leader = fromLeader(connection, status.getLeader());
    Set<String> well = new HashSet<>();
    List<MasterRow> behind = leader.getMastersList();
    long deadlineNs = System.nanoTime() + CATCH_UP_NS;
    while (true) {
      List<MasterStates.MasterState> states = MasterStates.ask(connection, behind);
      for (int i = 0; i < states.size(); i++) {
        if (hasCaughtUp(behind.get(i), states.get(i).self(), leader.getApplied())) {
          well.add(behind.get(i).getMaster());
        }
      }
      behind = behind.stream().filter(row -> !well.contains(row.getMaster())).toList();
      if (behind.isEmpty() || System.nanoTime() - deadlineNs >= 0) {
        return new SafetyMargin(status, leader.getMastersList(), well);
      }
      // A follower learns of a commit only with the leader's next message.
      LockSupport.parkNanos(POLL_NS);
    }
  }

  /** The master of a reinstalled machine answers at the address of the lost one. */
  private static boolean hasCaughtUp(MasterRow row, ListMastersReply said, long applied) {
    return said.getSelf().equals(row.getMaster())
        && said.getApplied() >= applied
        && !said.hasInstall()
        && said.getOldLog().isEmpty()
        && row.getHealth().getDown().getKind() != DownReason.Kind.DISK_HANGS;
  }

  /** The masters as the leader lists them. Another master may have an old list. */
  public static ListMastersReply masters(AdminConnection connection) throws Outcome {
    ListMastersReply any = connection.ask(LIST, ASK_NS).getListMasters();
    // Only the leader answers with the status, and the connection stays with it afterwards.
    return leads(any) ? any : fromLeader(connection, connection.status(ASK_NS).getLeader());
  }

  private static ListMastersReply fromLeader(AdminConnection connection, String address)
      throws Outcome {
    ListMastersReply said = Calls.await(connection.peer(address), LIST, ASK_NS).getListMasters();
    if (!leads(said)) {
      throw new Outcome(ErrorCode.NOT_LEADER, "the masters are electing a leader");
    }
    return said;
  }

  private static boolean leads(ListMastersReply said) {
    return said.getMastersList().stream()
        .anyMatch(row -> row.getLeads() && row.getMaster().equals(said.getSelf()));
  }
}
