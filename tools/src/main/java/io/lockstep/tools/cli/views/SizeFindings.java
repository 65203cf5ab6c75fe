package io.lockstep.tools.cli.views;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.WrongSizeRow;
import java.util.Comparator;
import java.util.List;

/** Describes the files in which the scrub has found a wrong size. Immutable. */
public final class SizeFindings {
  private SizeFindings() {}

  /**
   * One finding for each file.
   *
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> of(
      AdminConnection connection, List<WrongSizeRow> rows, String cluster) throws Outcome {
    FileNames names = FileNames.of(connection, rows.stream().map(WrongSizeRow::getInode).toList());
    return rows.stream()
        .map(row -> finding(row, names.of(row.getInode()), cluster))
        .sorted(Comparator.comparing(Finding::about))
        .toList();
  }

  private static Finding finding(WrongSizeRow row, FileNames.Name name, String cluster) {
    return new Finding(
        name.path() + " in volume " + name.volume(),
        "has a size of " + row.getSize() + " bytes, but its replicas hold " + row.getLength(),
        "versions before 0.3 could keep an outdated size after a failure; programs, snapshots and"
            + " backups see that size",
        repair(name.volume(), cluster));
  }

  /** The command that repairs the sizes of a volume. */
  public static String repair(String volume, String cluster) {
    return "with all replicas in step: lockstep volume check " + volume + " --repair" + cluster;
  }
}
