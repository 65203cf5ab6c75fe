package io.lockstep.repro;

import com.google.protobuf.ByteString;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Asks the master whether all replicas are in step. Immutable. */
final class ReplicaHealth {
  private final AdminConnection connection;

  ReplicaHealth(AdminConnection connection) {
    this.connection = connection;
  }

  /** The number of the newest run of this daemon that the master knows. */
  long incarnation(String daemon) throws Outcome {
    return status().getDaemonsList().stream()
        .filter(row -> row.getName().equals(daemon))
        .mapToLong(DaemonRow::getIncarnation)
        .max()
        .orElse(0);
  }

  VolumeRow volume(String name) throws Outcome {
    return volume(status(), name);
  }

  private static VolumeRow volume(ClusterStatusReply status, String name) {
    return status.getVolumesList().stream()
        .filter(volume -> volume.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }

  /** The name of the daemon with the first replica of a volume. */
  String daemonOf(String volume) throws Outcome {
    ClusterStatusReply status = status();
    return row(status, volume(status, volume).getSets(0).getMembers(0).getDaemon()).getName();
  }

  /** Whether this daemon is back, and is being healed. */
  boolean isRebuilding(String daemon, long afterIncarnation) throws Outcome {
    ClusterStatusReply status = status();
    Predicate<MemberMessage> rebuilding =
        member ->
            member.getMode() == MemberMode.WO.number()
                && member.getIncarnation() > afterIncarnation
                && row(status, member.getDaemon()).getName().equals(daemon);
    return status.getVolumesList().stream()
        .flatMap(volume -> volume.getSetsList().stream())
        .flatMap(set -> set.getMembersList().stream())
        .anyMatch(rebuilding);
  }

  /**
   * Why not all replicas are in step; empty if they are.
   *
   * @param daemon counts only in a run after {@code afterIncarnation}
   */
  String problem(String daemon, long afterIncarnation) throws Outcome {
    ClusterStatusReply status = status();
    List<String> problems = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      for (SetConfigMessage set : volume.getSetsList()) {
        for (MemberMessage member : set.getMembersList()) {
          DaemonRow row = row(status, member.getDaemon());
          boolean old = row.getName().equals(daemon) && member.getIncarnation() <= afterIncarnation;
          boolean inStep = member.getMode() == MemberMode.RW.number() && set.getOpen();
          String problem = old || !inStep ? note(row, set.getSet()) : "";
          if (problem.isEmpty() && replica(row, set.getSet()).getPending() > 0) {
            problem = "in step, and knows of writes that others missed";
          }
          if (!problem.isEmpty()) {
            problems.add(
                String.format("volume '%s' on %s: %s", volume.getName(), row.getName(), problem));
          }
        }
      }
    }
    return String.join("\n", problems);
  }

  private static String note(DaemonRow daemon, long set) {
    ReplicaRow replica = replica(daemon, set);
    if (replica.getSet() != set) {
      return "its daemon reports no such replica";
    }
    return replica.getNote().isEmpty() ? "not in step yet" : replica.getNote();
  }

  private static ReplicaRow replica(DaemonRow daemon, long set) {
    return daemon.getReplicasList().stream()
        .filter(row -> row.getSet() == set)
        .findFirst()
        .orElse(ReplicaRow.getDefaultInstance());
  }

  private static DaemonRow row(ClusterStatusReply status, ByteString daemon) {
    return status.getDaemonsList().stream()
        .filter(row -> row.getDaemon().equals(daemon))
        .findFirst()
        .orElse(DaemonRow.getDefaultInstance());
  }

  private ClusterStatusReply status() throws Outcome {
    Request request =
        Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance()).build();
    return connection.ask(request, ScratchDirectory.ASK_NS).getClusterStatus();
  }
}
