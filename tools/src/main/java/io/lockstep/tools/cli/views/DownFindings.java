package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DownReason;
import java.util.List;

/** What masters and storage daemons have said about why they are down. Immutable. */
public final class DownFindings {
  private DownFindings() {}

  /** One for each daemon that has given a reason. */
  public static List<Finding> of(ClusterStatusReply status) {
    LastCopies last = LastCopies.of(status);
    return status.getDaemonsList().stream()
        .filter(DaemonRow::hasDown)
        .map(row ->
            daemon(
                Words.name(row.getName(), row.getDaemon()),
                ProcessState.DEAD,
                DownView.of(row.getDown()),
                Remedies.on(row.getMachine(), status.getLeader()).inClass(row.getDiskClass()),
                last))
        .toList();
  }

  public static Finding daemon(
      String name, ProcessState state, DownView down, Remedies remedies, LastCopies last) {
    return new Finding(
        name,
        state(state, down),
        remedies.why(down),
        "next: " + remedies.forDaemon(name, down, last.on(name)));
  }

  public static Finding master(String name, ProcessState state, DownView down, Remedies remedies) {
    return new Finding(
        name, state(state, down), remedies.why(down), "next: " + remedies.forMaster(down));
  }

  private static String state(ProcessState state, DownView down) {
    if (down.kind() == DownReason.Kind.MENDING
        || down.kind() == DownReason.Kind.DISK_HANGS
        || down.kind() == DownReason.Kind.OLD_COPY) {
      return "is out of service";
    }

    return "is " + state;
  }
}
