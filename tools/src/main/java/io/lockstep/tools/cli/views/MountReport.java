package io.lockstep.tools.cli.views;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListActivity;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * What a mount says of itself: to this command if it runs on this machine, else to the leader with
 * each renewal. Immutable.
 */
public record MountReport(String host, long pid, String mountPoint, Activity told) {
  /** Without a master. */
  public static List<MountReport> of(Map<ReadyFile, ListOperationsReply> local) {
    List<MountReport> reports = new ArrayList<>();
    local.forEach((mount, reply) -> {
      Activity.Builder told = Activity.newBuilder().addAllLostFiles(reply.getLostFilesList());
      if (reply.hasWaiting()) {
        told.setWaiting(reply.getWaiting());
      }
      reports.add(
          new MountReport(
              MountRecord.hostName(), mount.process().pid(), mount.address(), told.build()));
    });
    return reports;
  }

  /** Asks the leader about the mounts that have not answered themselves. */
  public static List<MountReport> of(
      Map<ReadyFile, ListOperationsReply> local,
      AdminConnection connection,
      ClusterStatusReply status) {
    List<SessionRow> others =
        status.getSessionsList().stream()
            .filter(session ->
                local.keySet().stream().noneMatch(mount -> MountViews.isOf(mount, session)))
            .toList();
    Map<Long, Activity> told = others.isEmpty() ? Map.of() : activity(connection);
    List<MountReport> reports = new ArrayList<>(of(local));
    for (SessionRow session : others) {
      reports.add(
          new MountReport(
              session.getHost(),
              session.getPid(),
              session.getMountPoint(),
              told.getOrDefault(session.getSession(), Activity.getDefaultInstance())));
    }
    return reports;
  }

  private static Map<Long, Activity> activity(AdminConnection connection) {
    Request list = Request.newBuilder().setListActivity(ListActivity.getDefaultInstance()).build();
    try {
      return connection.ask(list, Probe.ANSWER_NS).getListActivity().getRowsMap();
    } catch (Outcome _) {
      // The caller's other findings still count.
      return Map.of();
    }
  }
}
