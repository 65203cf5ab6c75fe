package io.lockstep.tools.cli.views;

import io.lockstep.core.Outcome;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.BusyFile;
import io.lockstep.wire.message.BusyFiles;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListActivity;
import io.lockstep.wire.message.ListActivityReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRow;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.LongFunction;
import java.util.stream.Stream;

/**
 * The busiest files of the last seconds, and those that change hands most often. Immutable.
 *
 * @param counted false if there are no figures
 * @param note which figures are missing, and why; empty if none are
 */
public record FilesView(
    boolean counted, String note, List<FileLine> busiest, List<FileLine> changingHands) {
  public static final FilesView STARTING =
      new FilesView(
          false, "counting has just begun; figures follow in a few seconds", List.of(), List.of());

  private static final Request LIST =
      Request.newBuilder().setListActivity(ListActivity.newBuilder().setFiles(true)).build();

  /**
   * @param path the present one, also for a file that is read in a snapshot
   * @param turnsPerSecond how often the file goes from one mount to another
   * @param mounts the busiest first
   */
  public record FileLine(
      String volume,
      String path,
      double operationsPerSecond,
      double readBytesPerSecond,
      double writtenBytesPerSecond,
      double turnsPerSecond,
      List<Mount> mounts) {}

  public record Mount(String host, String mountPoint) {
    static Mount of(SessionRow row) {
      return new Mount(row.getHost(), row.getMountPoint());
    }

    String text() {
      return host + ":" + mountPoint;
    }
  }

  /** Asks the master. The cluster counts by file only for some seconds after such a question. */
  public static FilesView read(AdminConnection connection, ClusterStatusReply status)
      throws Outcome {
    ListActivityReply reply = connection.ask(LIST, ClusterOptions.ASK_NS).getListActivity();
    BusyFiles files = reply.getFiles();
    List<Long> inodes =
        Stream.concat(files.getBusiestList().stream(), files.getChangingHandsList().stream())
            .map(file -> SnapshotTree.plain(file.getInode()))
            .toList();
    return of(reply, status.getSessionsList(), FileNames.of(connection, inodes)::of);
  }

  static FilesView of(
      ListActivityReply reply, List<SessionRow> sessions, LongFunction<FileNames.Name> names) {
    BusyFiles files = reply.getFiles();
    if (files.getStarting()) {
      return STARTING;
    }
    Map<Long, SessionRow> byId = new HashMap<>();
    sessions.forEach(row -> byId.put(row.getSession(), row));
    Set<Long> reporting = Set.copyOf(files.getReportingList());
    List<String> missing =
        sessions.stream()
            .filter(row ->
                reply.containsRows(row.getSession()) && !reporting.contains(row.getSession()))
            .map(row -> Mount.of(row).text())
            .toList();
    return new FilesView(
        true,
        missing.isEmpty()
            ? ""
            : "operations and bytes leave out these mounts, which have just started or do not answer: "
                + Words.some(missing),
        files.getBusiestList().stream().map(file -> line(file, byId, names)).toList(),
        files.getChangingHandsList().stream().map(file -> line(file, byId, names)).toList());
  }

  private static FileLine line(
      BusyFile file, Map<Long, SessionRow> sessions, LongFunction<FileNames.Name> names) {
    FileNames.Name name = names.apply(SnapshotTree.plain(file.getInode()));
    List<SessionRow> users =
        file.getSessionsList().stream().filter(sessions::containsKey).map(sessions::get).toList();
    // The master no longer knows the volume of a deleted file.
    String volume =
        name.volume().isEmpty() && !users.isEmpty() ? users.getFirst().getVolume() : name.volume();
    return new FileLine(
        volume,
        shownPath(file.getInode(), name.path()),
        file.getOperations(),
        file.getReadBytes(),
        file.getWrittenBytes(),
        file.getTurns(),
        users.stream().map(Mount::of).toList());
  }

  private static String shownPath(long inode, String path) {
    if (!SnapshotTree.contains(inode) || !path.startsWith("/")) {
      return path;
    }
    boolean listsSnapshots = inode == SnapshotTree.number(0, SnapshotTree.plain(inode));
    return listsSnapshots ? "/.snapshots" : path + " (in a snapshot)";
  }

  public Table[] tables() {
    return new Table[] {table("BUSIEST FILES", busiest), table("CHANGING HANDS", changingHands)};
  }

  private static Table table(String subject, List<FileLine> lines) {
    Table table = new Table("VOLUME", "OPS/S", "READ/S", "WRITTEN/S", "TURNS/S", subject, "MOUNTS");
    for (FileLine line : lines) {
      table.row(
          line.volume(),
          (long) Math.ceil(line.operationsPerSecond()),
          Words.bytes(Math.round(line.readBytesPerSecond())),
          Words.bytes(Math.round(line.writtenBytesPerSecond())),
          String.format(Locale.ROOT, "%.1f", line.turnsPerSecond()),
          line.path(),
          Words.some(line.mounts().stream().map(Mount::text).toList()));
    }
    return table;
  }
}
