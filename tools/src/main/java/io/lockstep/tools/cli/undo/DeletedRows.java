package io.lockstep.tools.cli.undo;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Deletions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The deleted volumes that can be undeleted, in the order of their deletion. Immutable. */
public record DeletedRows(List<VolumeRow> rows) {
  /**
   * @param expiresMs when it is gone at the latest; null = only an operator ends it
   */
  record View(
      long volume,
      String name,
      long inodes,
      long bytes,
      String owner,
      long createdMs,
      long deletedMs,
      @Nullable Long expiresMs) {}

  public static DeletedRows of(AdminConnection connection) throws Outcome {
    return new DeletedRows(VolumesToPurge.all(connection).rows());
  }

  /** Those with this name, and this id unless it is null. Fails if there is none. */
  List<VolumeRow> named(String name, @Nullable Long id) throws UserError {
    List<VolumeRow> found =
        rows.stream()
            .filter(row -> row.getName().equals(name) && (id == null || id == row.getVolume()))
            .toList();
    if (found.isEmpty()) {
      throw UserError.failed(
          "no deleted volume \"%s\"%s (lockstep volume list --deleted shows what can be undeleted)",
          name, id == null ? "" : " with id " + id);
    }
    return found;
  }

  static long expiresMs(VolumeRow row) {
    return TimeUnit.NANOSECONDS.toMillis(row.getDeletion().getTimeNs() + Deletions.WAIT_NS);
  }

  static long deletedMs(VolumeRow row) {
    return TimeUnit.NANOSECONDS.toMillis(row.getDeletion().getTimeNs());
  }

  /** Like {@code 3 files and directories (12 KiB)}, without what only snapshots keep. */
  static String contents(VolumeRow row) {
    return (row.getChargedFiles() == 1
            ? "1 file or directory"
            : row.getChargedFiles() + " files and directories")
        + " ("
        + Words.bytes(row.getChargedBytes())
        + ")";
  }

  public void print(OutputOptions output) {
    Table table = new Table("VOLUME", "ID", "FILES", "SIZE", "DELETED", "KEPT UNTIL");
    List<View> views = new ArrayList<>();
    for (VolumeRow row : rows) {
      Long expiresMs = row.getDeletion().getHeld() ? null : expiresMs(row);
      views.add(
          new View(
              row.getVolume(),
              row.getName(),
              row.getInodes(),
              row.getBytes(),
              row.getOptions().getOwner(),
              row.getCreatedMs(),
              deletedMs(row),
              expiresMs));
      table.row(
          row.getName(),
          row.getVolume(),
          row.getInodes(),
          Words.bytes(row.getBytes()),
          Words.time(deletedMs(row)),
          expiresMs == null ? "volume delete --now" : Words.time(expiresMs));
    }
    output.print(views, table);
  }
}
