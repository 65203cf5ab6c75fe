package io.lockstep.tools.cli.views;

import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.MirrorRows;
import io.lockstep.metadata.catalogue.Schedules;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRecord.State;
import io.lockstep.wire.message.MirrorReport;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.MirrorSettings;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Shows what the masters of either site know of mirrors. Immutable. */
public final class MirrorViews {
  private MirrorViews() {}

  /**
   * A mirror, as JSON shows it. Empty texts and zeros mean none, or not known.
   *
   * @param follower at the source: the client that is the mirror
   * @param state following, paused, joining or promoting; of a source, writable or demoted
   * @param copyOfMs when the source made the snapshot that was copied last
   * @param late whether the lag is over three intervals
   * @param service the host whose service copies the volume
   * @param copies in the history
   * @param checkedMs the end of the last whole check
   * @param difference what a check has found
   */
  public record MirrorView(
      String volume,
      String follower,
      String state,
      String sourceVolume,
      List<String> sourceMasters,
      long everySeconds,
      long bytesPerSecond,
      long copyOfMs,
      long lagMs,
      boolean late,
      String cause,
      String service,
      int copies,
      Progress progress,
      long checkedMs,
      String difference) {}

  /** Of the work under way. */
  public record Progress(
      String activity, long doneBytes, long totalBytes, long doneFiles, long totalFiles) {}

  public static MirrorView view(MirrorRow row) {
    MirrorRecord record = row.getRecord();
    MirrorSettings settings = record.getSettings();
    MirrorReport report = record.getReport();
    return new MirrorView(
        row.getVolume(),
        row.getFollower(),
        record.getState().name().toLowerCase(Locale.ROOT),
        settings.getSourceName(),
        settings.getSourceMastersList(),
        settings.getEverySeconds(),
        settings.getBytesPerSecond(),
        row.getNewest().getPair().getTakenMs(),
        row.getLagMs(),
        row.getLate(),
        row.getCause(),
        row.getService(),
        row.getPairCount(),
        new Progress(
            report.getActivity(),
            report.getDoneBytes(),
            report.getTotalBytes(),
            report.getDoneFiles(),
            report.getTotalFiles()),
        record.getCheck().getEndedMs(),
        record.getCheck().getDifference());
  }

  /** Prints the result of a change: one sentence, or the volume's row as JSON. */
  public static void report(OutputOptions output, String volume, MirrorRow row, String sentence) {
    if (output.isJson()) {
      output.print(view(row.toBuilder().setVolume(volume).build()));
    } else {
      output.out().println(sentence);
      output.out().flush();
    }
  }

  /** Whether the session is that of a mirror service, of either site, and not that of a mount. */
  public static boolean isOfService(SessionRow session) {
    return session.getKind() == SessionKind.MIRROR_WRITER
        || session.getKind() == SessionKind.MIRROR_READER;
  }

  /** The mirrors and demoted volumes of this cluster. */
  public static Table mirrors(List<MirrorRow> rows) {
    Table table = new Table("VOLUME", "COPY OF", "LAG", "EVERY", "CHECKED", "NOW");
    for (MirrorRow row : rows) {
      if (row.getFollower().isEmpty() && row.getRecord().getState() != State.DEMOTED) {
        long checkedMs = row.getRecord().getCheck().getEndedMs();
        table.row(
            row.getVolume(),
            copyOf(row),
            Phrases.duration(row.getLagMs()),
            every(row),
            checkedMs == 0 ? "never" : Words.time(checkedMs),
            activity(row));
      } else if (row.getFollower().isEmpty()) {
        table.row(row.getVolume(), "-", "-", "-", "-", activity(row));
      }
    }
    return table;
  }

  /** The mirrors that follow volumes of this cluster. */
  public static Table followers(List<MirrorRow> rows) {
    Table table = new Table("VOLUME", "FOLLOWED BY", "COPY OF", "LAG", "EVERY", "NOW");
    for (MirrorRow row : rows) {
      if (!row.getFollower().isEmpty()) {
        table.row(
            row.getVolume(),
            row.getFollower(),
            copyOf(row),
            Phrases.duration(row.getLagMs()),
            every(row),
            activity(row));
      }
    }
    return table;
  }

  private static String copyOf(MirrorRow row) {
    return row.hasNewest() ? Words.time(row.getNewest().getPair().getTakenMs()) : "none yet";
  }

  private static String every(MirrorRow row) {
    long seconds = row.getRecord().getSettings().getEverySeconds();
    return seconds == 0 ? "-" : Schedules.text(seconds);
  }

  /** What happens now, like {@code copying: 3 of 9 files, 1.0 MiB of 4.0 MiB}. */
  public static String activity(MirrorRow row) {
    State state = row.getRecord().getState();
    if (row.getFollower().isEmpty() && state != State.FOLLOWING) {
      return state.name().toLowerCase(Locale.ROOT);
    }
    MirrorReport report = row.getRecord().getReport();
    if (!report.getError().isEmpty()
        || row.getService().isEmpty()
        || report.getActivity().isEmpty()) {
      return row.getCause().isEmpty() ? "waiting" : row.getCause();
    }
    return report.getActivity()
        + (report.getDoneFiles() + report.getDoneBytes() == 0
            ? ""
            : ": "
                + report.getDoneFiles()
                + (report.getTotalFiles() == 0 ? "" : " of " + report.getTotalFiles())
                + " files, "
                + Words.bytes(report.getDoneBytes())
                + (report.getTotalBytes() == 0
                    ? ""
                    : " of " + Words.bytes(report.getTotalBytes())));
  }

  /**
   * @param cluster the options that name the cluster in a command
   */
  public static List<Finding> findings(List<MirrorRow> rows, String cluster) {
    List<Finding> found = new ArrayList<>();
    for (MirrorRow row : rows) {
      if (MirrorRows.awaitsChoice(row)) {
        found.add(
            new Finding(
                about(row),
                "is paused",
                row.getRecord().getReport().getError(),
                MirrorRows.waysOn(row.getVolume(), cluster)));
      } else if (row.getLate()) {
        found.add(
            new Finding(
                about(row),
                (row.hasNewest() ? "lags by " : "has no copy after ")
                    + Phrases.duration(row.getLagMs()),
                row.getCause(),
                next(row, cluster)));
      }
      difference(row, cluster).ifPresent(found::add);
    }
    return found;
  }

  public static Optional<Finding> difference(MirrorRow row, String cluster) {
    String difference = row.getRecord().getCheck().getDifference();
    return difference.isEmpty()
        ? Optional.empty()
        : Optional.of(
            new Finding(
                "the copy in the mirror " + row.getVolume(),
                "has failed its check",
                difference,
                "if the source cannot read that file, first replace it there; in any case: "
                    + resync(row, cluster)));
  }

  private static String resync(MirrorRow row, String cluster) {
    return "lockstep mirror resync " + row.getVolume() + cluster;
  }

  private static String about(MirrorRow row) {
    return row.getFollower().isEmpty()
        ? "the mirror " + row.getVolume()
        : "the mirror of " + row.getVolume() + " at " + row.getFollower();
  }

  private static String next(MirrorRow row, String cluster) {
    String name = row.getVolume();
    if (!row.getFollower().isEmpty()) {
      return "check the link; on a server of the mirror: lockstep doctor; if that mirror is no longer wanted: lockstep client revoke "
          + Shell.quote(row.getFollower())
          + cluster;
    }
    if (row.getRecord().getState() == State.PAUSED) {
      return "to resume it: lockstep mirror follow " + name + cluster;
    }
    String error = row.getRecord().getReport().getError();
    // The cause of a service that is gone says so before its last error.
    if (!error.isEmpty() && row.getCause().equals(error)) {
      if (error.startsWith("/")) {
        // The round keeps its snapshot of the source, and with it a damaged file.
        return "mend that, and the mirror goes on by itself; if the source cannot read that file, replace it there, and run: "
            + resync(row, cluster);
      }
      return "mend that, and the mirror goes on by itself; if the source is lost: lockstep mirror promote "
          + name
          + " --force"
          + cluster;
    }
    return row.getService().isEmpty()
        ? "to start the service on this server: lockstep mirror follow " + name + cluster
        : "wait, or allow more: lockstep mirror follow "
            + name
            + " --every TIME --rate RATE"
            + cluster;
  }
}
