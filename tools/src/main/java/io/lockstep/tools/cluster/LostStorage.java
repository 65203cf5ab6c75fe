package io.lockstep.tools.cluster;

import com.google.protobuf.ByteString;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.PlacementOperations;
import io.lockstep.tools.UserError;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.SetConfigMessage;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * A storage daemon that has lost its directory and came back with an empty one. For the master it
 * is a new daemon, with the name or the address of the one that is missed. Immutable.
 *
 * @param lost the daemon that replica sets miss
 * @param back the same daemon with its new id
 */
public record LostStorage(DaemonRow lost, DaemonRow back) {
  public static List<LostStorage> of(ClusterStatusReply status) {
    Set<ByteString> members = members(status);
    List<LostStorage> found = new ArrayList<>();
    for (DaemonRow lost : status.getDaemonsList()) {
      if (lost.getAlive()) {
        continue;
      }
      status.getDaemonsList().stream()
          .filter(DaemonRow::getAlive)
          .filter(back ->
              follows(status, lost, back)
                  || (members.contains(lost.getDaemon())
                      && !members.contains(back.getDaemon())
                      && isSame(lost, back)))
          .findFirst()
          .ifPresent(back -> found.add(new LostStorage(lost, back)));
    }
    return found;
  }

  private static Set<ByteString> members(ClusterStatusReply status) {
    return status.getVolumesList().stream()
        .flatMap(volume -> volume.getSetsList().stream())
        .flatMap(set -> set.getMembersList().stream())
        .map(MemberMessage::getDaemon)
        .collect(Collectors.toSet());
  }

  /**
   * A successor may have replicas already: the repair of a failed disk begins at once, and a volume
   * whose sets take no writes gets a new set.
   */
  private static boolean follows(ClusterStatusReply status, DaemonRow lost, DaemonRow back) {
    return isSecond(back, lost.getName())
        && host(back).equals(host(lost))
        && (lost.getDown().getKind() == DownReason.Kind.DISK_FAILED
            || awaitsRebuild(status, lost, back));
  }

  /** Whether the lost daemon is in some sets, and the new one has joined none of them. */
  private static boolean awaitsRebuild(ClusterStatusReply status, DaemonRow lost, DaemonRow back) {
    List<SetConfigMessage> sets =
        status.getVolumesList().stream()
            .flatMap(volume -> volume.getSetsList().stream())
            .filter(set -> isIn(set, lost))
            .toList();
    return !sets.isEmpty() && sets.stream().noneMatch(set -> isIn(set, back));
  }

  private static boolean isIn(SetConfigMessage set, DaemonRow daemon) {
    return set.getMembersList().stream()
        .anyMatch(member -> member.getDaemon().equals(daemon.getDaemon()));
  }

  private static String host(DaemonRow daemon) {
    return daemon.getAddress().replaceFirst(":\\d+$", "");
  }

  private static boolean isSame(DaemonRow lost, DaemonRow back) {
    return isSecond(back, lost.getName()) || back.getAddress().equals(lost.getAddress());
  }

  /** Whether the daemon wanted this name, but another one has it. */
  private static boolean isSecond(DaemonRow daemon, String name) {
    return daemon
        .getName()
        .equals(PlacementOperations.secondName(name, Convert.uuid(daemon.getDaemon())));
  }

  /** Whether a new daemon runs in the place of this one, so that no start brings it back. */
  public static boolean isSuperseded(ClusterStatusReply status, DaemonRow lost) {
    return status.getDaemonsList().stream()
        .filter(DaemonRow::getAlive)
        .anyMatch(back -> isSecond(back, lost.getName()) && host(back).equals(host(lost)));
  }

  /** Whether a new daemon wanted one of these names, but another one has it. */
  public static boolean hasSecond(ClusterStatusReply status, List<String> names) {
    Set<ByteString> members = members(status);
    return status.getDaemonsList().stream()
        .filter(DaemonRow::getAlive)
        .filter(daemon ->
            !members.contains(daemon.getDaemon())
                || status.getDaemonsList().stream().anyMatch(lost -> follows(status, lost, daemon)))
        .anyMatch(daemon -> names.stream().anyMatch(name -> isSecond(daemon, name)));
  }

  /** Prints a line for each, with the command that rebuilds its replicas. */
  public static void explain(ClusterStatusReply status, PrintWriter err) {
    for (LostStorage each : of(status)) {
      err.printf(
          "lockstep: %s came back with an empty directory; next: %s%n",
          each.lost().getName(), each.next(status.getLeader()));
      err.flush();
    }
  }

  /** The command that rebuilds its replicas. */
  public String next(String leader) {
    return "lockstep storage replace "
        + Shell.quote(lost.getName())
        + " "
        + Shell.quote(back.getName())
        + where(leader);
  }

  /** The option that names the cluster if it is a quickstart on this machine. */
  private static String where(String leader) {
    try {
      for (ClusterDirectory quickstart : ClusterDirectory.started()) {
        if (!leader.isEmpty() && quickstart.masterAddress().contains(leader)) {
          return " --dir " + Shell.quote(quickstart.top());
        }
      }
    } catch (IOException | UserError _) {
      // The quickstarts cannot be read: the user knows which cluster was asked.
    }
    return "";
  }
}
