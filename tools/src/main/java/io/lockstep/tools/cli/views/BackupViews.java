package io.lockstep.tools.cli.views;

import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.BackupOperations;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.BackupRow;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;

/** Shows what the masters know of backups and restores. Immutable. */
public final class BackupViews {
  private BackupViews() {}

  /**
   * @param everySeconds 0 = no schedule
   * @param succeededMs 0 = never
   * @param failure of the last run; empty = none
   */
  public record BackupView(String target, long everySeconds, long succeededMs, String failure) {
    public static BackupView of(BackupRow row) {
      return new BackupView(
          row.getTarget(), row.getEverySeconds(), row.getSucceededMs(), row.getFailure());
    }
  }

  /** The state of a volume, which is not LIVE for people until its restore has ended. */
  public static String state(VolumeRow row) {
    return row.getState().equals("LIVE") && !row.getOptions().getRestoredAt().isEmpty()
        ? "RESTORING"
        : row.getState();
  }

  public static String line(BackupRow row) {
    return Words.oneLine(
        "backup to "
            + row.getTarget()
            + ": "
            + last(row)
            + (row.getFailure().isEmpty() ? "" : "; the last run has failed"));
  }

  private static String last(BackupRow row) {
    return row.getSucceededMs() == 0
        ? "none was made yet"
        : "the last was made " + Words.time(row.getSucceededMs());
  }

  /**
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> findings(ClusterStatusReply status, long nowMs, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (VolumeRow volume : status.getVolumesList()) {
      String name = volume.getName();
      if (state(volume).equals("RESTORING")
          && status.getSessionsList().stream().noneMatch(row -> row.getVolume().equals(name))) {
        found.add(
            new Finding(
                "volume " + name,
                "is only partly restored",
                "its restore has failed, or was killed",
                "repeat lockstep backup restore, or: lockstep volume delete "
                    + name
                    + " --force"
                    + cluster));
      }
      for (BackupRow row : volume.getBackupsList()) {
        String about = "the backup of " + name + " to " + row.getTarget();
        String unwatch =
            "; if it is no longer wanted: lockstep backup unwatch "
                + name
                + " --to "
                + Shell.quote(row.getTarget())
                + cluster;
        if (!row.getFailure().isEmpty()) {
          found.add(
              new Finding(
                  about,
                  "has failed",
                  row.getFailure() + "; " + last(row),
                  "mend that, and back up again" + unwatch));
        } else if (BackupOperations.isOverdue(row, nowMs)) {
          found.add(
              new Finding(
                  about,
                  "is overdue",
                  "one is due every "
                      + Phrases.duration(1000 * row.getEverySeconds())
                      + ", and "
                      + last(row),
                  "on the machine that makes it, see systemctl status lockstep-backup.timer lockstep-backup.service"
                      + unwatch));
        }
      }
    }
    return found;
  }
}
