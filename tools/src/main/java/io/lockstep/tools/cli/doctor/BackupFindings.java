package io.lockstep.tools.cli.doctor;

import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.AutomaticBackupsRow;
import java.util.Optional;

/** Finds automatic backups of the metadata that fail or are late (P53). Immutable. */
final class BackupFindings {
  private static final String ABOUT = "the automatic metadata backup";

  private BackupFindings() {}

  /**
   * @param cluster the options that name the cluster in a command
   */
  static Optional<Finding> overdue(AutomaticBackupsRow row, String cluster) {
    return row.getOverdue() ? Optional.of(finding(row, "is overdue", cluster)) : Optional.empty();
  }

  /** No fault yet, because the next try may succeed. */
  static Optional<Finding> failing(AutomaticBackupsRow row, String cluster) {
    return row.getOverdue() || row.getFailure().isEmpty()
        ? Optional.empty()
        : Optional.of(finding(row, row.getLacksRoom() ? "fits on no disk" : "has failed", cluster));
  }

  private static Finding finding(AutomaticBackupsRow row, String state, String cluster) {
    String why =
        row.getFailure().isEmpty() ? "it is still being written" : Words.oneLine(row.getFailure());
    String newest =
        row.getNewest().getIndex() == 0
            ? "no running storage daemon has one"
            : "the newest one is from " + Words.time(row.getNewest().getTakenSeconds() * 1000);
    String remedy =
        row.getLacksRoom()
            ? "delete files or snapshots, or add a larger disk (lockstep storage add DIR)"
            : "look for a slow or failing disk in lockstep cluster status" + cluster;
    return new Finding(
        ABOUT,
        state,
        why + "; " + newest,
        remedy
            + "; until then, with FILE on another machine: lockstep metadata backup FILE"
            + cluster);
  }
}
