package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Schedules;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.config.Quantity;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScheduleSnapshots;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.SnapshotSchedule;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep snapshot schedule}. Confined to the main thread. */
@Command(
    name = "schedule",
    description = {
      "Lists, sets or removes the schedules by which the master makes snapshots.",
      "A schedule deletes its own old snapshots, and never one that was made by hand."
    },
    footer = {"", "Example: lockstep snapshot schedule photos --every 1h --keep 24"})
final class SnapshotScheduleCommand implements Callable<Integer> {
  @Mixin private ClusterOptions cluster;
  @Mixin private OutputOptions output;

  @Parameters(paramLabel = "VOLUME", description = "name of the volume")
  private VolumeName volume;

  @Option(
      names = "--every",
      paramLabel = "TIME",
      description =
          "time between snapshots, like 15m, 1h or 7d; a volume can have one schedule for each interval")
  private String every;

  @Option(
      names = "--keep",
      paramLabel = "N",
      description = "how many snapshots this schedule keeps")
  private Integer keep;

  @Option(
      names = "--make-room",
      description =
          "delete this schedule's oldest snapshots early while a disk of the volume is over 90%% full")
  private boolean makeRoom;

  @Option(
      names = "--off",
      description = "remove the schedule that --every names; its snapshots stay")
  private boolean off;

  /**
   * @param newestMs when its newest snapshot was made; 0 = it has none
   */
  record View(long everySeconds, int keep, int snapshots, long newestMs, boolean makeRoom) {}

  @Override
  public Integer call() throws UserError, Outcome {
    SnapshotSchedule wanted = every == null && keep == null && !off && !makeRoom ? null : wanted();
    try (AdminConnection connection =
        wanted == null ? cluster.connect() : cluster.connectToDestroy()) {
      VolumeSnapshots snapshots = new VolumeSnapshots(connection, volume);
      if (wanted != null) {
        change(snapshots, wanted);
      }
      print(snapshots.list());
    }
    return 0;
  }

  private SnapshotSchedule wanted() throws UserError {
    if (every == null || off == (keep != null)) {
      throw UserError.misuse("expected --every TIME with either --keep N or --off");
    }
    if (off && makeRoom) {
      throw UserError.misuse(
          "--make-room goes with --keep N; to switch it off, set the schedule again without it");
    }
    long everyMs =
        Quantity.millis("1s", Schedules.text(Schedules.EVERY_SECONDS_MAX)).parse("--every", every);
    if (everyMs % 1000 != 0) {
      throw UserError.misuse("--every is \"%s\", expected whole seconds", every);
    }
    return SnapshotSchedule.newBuilder()
        .setEverySeconds(everyMs / 1000)
        .setMakeRoom(makeRoom)
        .setKeep(off ? 0 : Bounds.within("--keep", keep, 1, SnapshotOperations.SNAPSHOTS_MAX - 1))
        .build();
  }

  private void change(VolumeSnapshots snapshots, SnapshotSchedule wanted)
      throws UserError, Outcome {
    boolean exists =
        snapshots.list().getSchedulesList().stream()
            .anyMatch(each -> each.getEverySeconds() == wanted.getEverySeconds());
    if (off && !exists) {
      throw UserError.failed(
          "no schedule for every %s (lockstep snapshot schedule %s shows what there is)",
          Schedules.text(wanted.getEverySeconds()), volume.text());
    }
    if (!off) {
      announce(snapshots.list(), wanted);
    }
    ScheduleSnapshots change =
        ScheduleSnapshots.newBuilder().setVolume(volume.text()).setSchedule(wanted).build();
    snapshots.ask(Request.newBuilder().setScheduleSnapshots(change));
  }

  /** A schedule that keeps fewer than before deletes the others with its next snapshot. */
  private void announce(ListSnapshotsReply all, SnapshotSchedule wanted) {
    long made =
        all.getSnapshotsList().stream()
            .filter(row ->
                row.getEverySeconds() == wanted.getEverySeconds() && row.getState().equals("READY"))
            .count();
    if (made > wanted.getKeep()) {
      output
          .err()
          .println(
              "lockstep: warning: the schedule has %d snapshots, and will delete the oldest %d for good"
                  .formatted(made, made - wanted.getKeep()));
    }
  }

  private void print(ListSnapshotsReply all) {
    List<View> views = new ArrayList<>();
    Table table = new Table("EVERY", "KEEP", "SNAPSHOTS", "NEWEST", "MAKES ROOM");
    for (SnapshotSchedule schedule : all.getSchedulesList()) {
      long seconds = schedule.getEverySeconds();
      List<SnapshotRow> made =
          all.getSnapshotsList().stream()
              .filter(row -> row.getEverySeconds() == seconds && row.getState().equals("READY"))
              .toList();
      long newestMs = made.isEmpty() ? 0 : made.getLast().getCreatedMs();
      views.add(
          new View(seconds, schedule.getKeep(), made.size(), newestMs, schedule.getMakeRoom()));
      String newest = made.isEmpty() ? "-" : Words.time(newestMs);
      table.row(
          Schedules.text(seconds),
          schedule.getKeep(),
          made.size(),
          newest,
          schedule.getMakeRoom() ? "yes" : "no");
    }
    output.print(views, table);
  }
}
