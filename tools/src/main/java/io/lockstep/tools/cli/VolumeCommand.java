package io.lockstep.tools.cli;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.DiskClassOption;
import io.lockstep.tools.cli.options.IfMissing;
import io.lockstep.tools.cli.options.SegmentSizeOption;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.repeat.ExistingVolume;
import io.lockstep.tools.cli.undo.DeletedRows;
import io.lockstep.tools.cli.undo.VolumeDeleteCommand;
import io.lockstep.tools.cli.undo.VolumeUndeleteCommand;
import io.lockstep.tools.cli.views.BackupViews;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cli.views.VolumeViews;
import io.lockstep.tools.cli.views.VolumeViews.VolumeView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RootDirectory;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep volume ...}. Confined to the main thread. */
@Command(
    name = "volume",
    description = "Manages volumes. Each volume is one filesystem.",
    subcommands = {
      VolumeCommand.Create.class,
      VolumeCommand.ListAll.class,
      VolumeCommand.Info.class,
      VolumeSetCommand.class,
      VolumeDeleteCommand.class,
      VolumeUndeleteCommand.class,
      VolumeCheckCommand.class,
      VolumeRebuildCommand.class,
      VolumeAcceptCommand.class,
      VolumeChooseCommand.class,
    },
    footer = {"", "Example: lockstep volume create photos --replicas 3"})
final class VolumeCommand extends CommandGroup {
  /** The time-out of a change, which waits until each daemon has created or deleted its replica. */
  private static final long CHANGE_NS = TimeUnit.SECONDS.toNanos(30);

  private static final int REPLICAS_MAX = 7;

  VolumeCommand() {
    super("command");
  }

  @Command(
      name = "create",
      description = "Creates an empty volume.",
      footer = {"", "Example: lockstep volume create photos --replicas 3 --min-replicas 2"})
  static final class Create implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Mixin private VolumeName.Parameter volume;

    @Option(
        names = "--replicas",
        paramLabel = "N",
        defaultValue = "3",
        description = "number of copies of each file, from 1 to 7 (default: ${DEFAULT-VALUE})")
    private int replicas;

    @Option(
        names = "--min-replicas",
        paramLabel = "N",
        description = "how many up-to-date replicas a write needs (default: a majority)")
    private Integer minReplicas;

    @Option(
        names = "--owner",
        paramLabel = "UID:GID",
        description = "owner of the root directory (default: the user who runs this command)")
    private String owner;

    @Option(
        names = "--mode",
        paramLabel = "OCTAL",
        description = "permissions of the root directory (default: 0755)")
    private String mode;

    @Mixin private SegmentSizeOption segmentSize;
    @Mixin private DiskClassOption diskClass;
    @Mixin private IfMissing ifMissing;

    @Override
    public Integer call() throws UserError, Outcome {
      Bounds.within("--replicas", replicas, 1, REPLICAS_MAX);
      if (minReplicas != null) {
        Bounds.within("--min-replicas", minReplicas, 1, replicas);
      }
      RootDirectory root = RootOwner.of(owner, mode);
      VolumeOptions options = diskClass.addTo(segmentSize.options());
      try (AdminConnection connection = cluster.connect()) {
        CreateVolume.Builder create =
            CreateVolume.newBuilder()
                .setName(volume.name().text())
                .setReplicas(replicas)
                .setMinReplicas(minReplicas == null ? 0 : minReplicas)
                .setRoot(root)
                .setRequestId(AdminConnection.newRequestId());
        if (options.hasSegmentBytes() || options.hasDiskClass()) {
          create.setOptions(options);
        }
        if (ifMissing.isGiven()) {
          boolean changed =
              new ExistingVolume(connection, create.build()).ensure(ifMissing::compares);
          if (changed) {
            maybeAdviseSnapshots();
          }
          return ifMissing.report(changed, output);
        }
        VolumeRow row =
            connection
                .ask(Request.newBuilder().setCreateVolume(create).build(), CHANGE_NS)
                .getVolume()
                .getVolume();
        output.print(VolumeView.of(row), VolumeViews.table(List.of(row), wide));
        maybeAdviseSnapshots();
      }
      return 0;
    }

    private void maybeAdviseSnapshots() {
      if (Terminal.isStderr()) {
        output
            .err()
            .println(
                "to be able to undelete files: lockstep snapshot schedule "
                    + volume.name().text()
                    + " --every 1h --keep 24");
      }
    }
  }

  @Command(
      name = "list",
      description = {
        "Lists all volumes.",
        "FILES and SIZE: the live files and directories, without what only snapshots keep.",
        "TAKEN: the room that one replica takes on the disks, with all snapshots. The storage daemons measure it in the background, so it lags. Blocks that a clone shares with its origin count in both."
      },
      footer = {"", "Example: lockstep volume list --output json"})
  static final class ListAll implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Option(
        names = "--deleted",
        description = "list only the deleted volumes that volume undelete can bring back")
    private boolean deleted;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        if (deleted) {
          DeletedRows.of(connection).print(output);
          return 0;
        }
        Request list =
            Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()).build();
        List<VolumeRow> rows =
            connection.ask(list, ClusterOptions.ASK_NS).getListVolumes().getVolumesList();
        output.print(rows.stream().map(VolumeView::of).toList(), VolumeViews.table(rows, wide));
      }
      return 0;
    }
  }

  @Command(
      name = "info",
      description = {
        "Shows a volume, and the storage daemons that hold its replicas.",
        "If the volume has several replica sets, it lists only those with a problem; --wide lists all."
      },
      footer = {"", "Example: lockstep volume info demo"})
  static final class Info implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Mixin private VolumeName.Parameter volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        VolumeRow row = volume.name().find(connection);
        if (!output.isJson()) {
          row = VolumeViews.withOldCopiesOut(row, daemons(connection));
          VolumeViews.table(List.of(row), wide).print(output.out());
          row.getBackupsList().forEach(each -> output.out().println(BackupViews.line(each)));
          if (row.getOptions().hasSegmentBytes()) {
            output.out().println("segments of " + Words.bytes(row.getOptions().getSegmentBytes()));
          }
          output.out().println("created " + Words.time(row.getCreatedMs()) + "\n");
        }
        VolumeView view = VolumeView.of(row);
        if (row.getSetsCount() == 1 || wide.isWide()) {
          output.print(view, members(row.getSetsList()));
        } else {
          List<SetConfigMessage> ill =
              row.getSetsList().stream().filter(set -> !VolumeViews.isWell(set)).toList();
          output.print(view, VolumeViews.disks(view), members(ill));
        }
      }
      return 0;
    }

    /** A certificate may allow reading a volume, but not the state of the cluster. */
    private static List<DaemonRow> daemons(AdminConnection connection) throws Outcome {
      try {
        return connection.status(ClusterOptions.ASK_NS).getDaemonsList();
      } catch (Outcome e) {
        if (e.code() != ErrorCode.NOT_PERMITTED) {
          throw e;
        }
        return List.of();
      }
    }

    private Table members(List<SetConfigMessage> sets) {
      Table table =
          wide.table(List.of("SET", "STORAGE", "MODE"), "EPOCH", "MEMBER", "ID", "ADDRESS");
      for (SetConfigMessage set : sets) {
        for (MemberMessage member : set.getMembersList()) {
          table.row(
              wide.cells(
                  List.of(
                      set.getSet(),
                      Words.name(member.getName(), member.getDaemon()),
                      Words.mode(member)),
                  set.getEpoch(),
                  member.getId(),
                  Words.shortId(member.getDaemon()),
                  LockViews.dash(member.getAddress())));
        }
      }
      return table;
    }
  }
}
