package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.metadata.catalogue.Schedules;
import io.lockstep.metadata.namespace.Cloning;
import io.lockstep.metadata.namespace.Reverting;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.options.VolumeSnapshots;
import io.lockstep.tools.cli.options.VolumeSnapshots.View;
import io.lockstep.tools.cli.output.Confirmation;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.undo.UndoableRevert;
import io.lockstep.tools.cli.views.SizeFindings;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.KnownWrongSizes;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.SnapshotRow;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep snapshot ...}. Confined to the main thread. */
@Command(
    name = "snapshot",
    description = {
      "Manages snapshots: read-only, earlier states of a volume.",
      "You can read them in .snapshots, a directory in the volume's root that even ls -a does not list."
    },
    subcommands = {
      SnapshotCommand.Create.class,
      SnapshotCommand.ListAll.class,
      SnapshotCommand.Describe.class,
      SnapshotDiffCommand.class,
      SnapshotCommand.Delete.class,
      SnapshotCommand.Revert.class,
      SnapshotCloneCommand.class,
      SnapshotScheduleCommand.class,
    },
    footer = {"", "Example: lockstep snapshot create photos before-the-move"})
final class SnapshotCommand extends CommandGroup {
  /** Mounts get 30 s to write back. After that, the storage daemons make the bytes durable. */
  private static final long CREATE_NS = TimeUnit.SECONDS.toNanos(60);

  private static final String SPACE_HELP =
      "KEPT and OWN count whole files, so they are upper bounds. TAKEN in volume list includes what all snapshots really take.";

  SnapshotCommand() {
    super("command");
  }

  /** The volume and the snapshot that a command works on. Confined to its command. */
  static final class Named {
    @Parameters(index = "0", paramLabel = "VOLUME", description = "name of the volume")
    private VolumeName volume;

    @Parameters(index = "1", paramLabel = "NAME", description = "name of the snapshot")
    private String name;
  }

  private static Table table(List<View> snapshots) {
    Table table = new Table("SNAPSHOT", "STATE", "CREATED", "KEPT", "OWN (AT MOST)");
    for (View snapshot : snapshots) {
      table.row(
          snapshot.name(),
          snapshot.state(),
          Words.time(snapshot.createdMs()),
          Words.bytes(snapshot.keptBytes()),
          Words.bytes(snapshot.ownBytes()));
    }
    return table;
  }

  @Command(
      name = "create",
      description = {
        "Makes a snapshot of a volume. The volume can stay in use; writes wait for a moment.",
        "Afterwards, the first write to each file waits until the replicas have preserved the"
            + " file's old state."
      },
      footer = {"", "Example: lockstep snapshot create photos before-the-move"})
  static final class Create implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private Named named;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        named.volume.find(connection);
        KnownWrongSizes.of(connection.status(ClusterOptions.ASK_NS), named.volume.text())
            .maybeWarn("snapshot", output.err()::println);
        CreateSnapshot create =
            CreateSnapshot.newBuilder()
                .setVolume(named.volume.text())
                .setName(named.name)
                .setRequestId(AdminConnection.newRequestId())
                .build();
        Reply reply =
            connection.ask(Request.newBuilder().setCreateSnapshot(create).build(), CREATE_NS);
        View made = VolumeSnapshots.view(reply.getSnapshot().getSnapshot(), List.of());
        output.print(made, table(List.of(made)));
      }
      return 0;
    }
  }

  @Command(
      name = "list",
      description = {
        "Lists the snapshots of a volume, the oldest first.",
        "KEPT: the size of the files that were changed or deleted between this snapshot and the next one.",
        "OWN: the part of KEPT that no older snapshot needs, and the most that deleting this snapshot frees.",
        SPACE_HELP
      },
      footer = {"", "Example: lockstep snapshot list photos"})
  static final class ListAll implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Parameters(paramLabel = "VOLUME", description = "name of the volume")
    private VolumeName volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        VolumeSnapshots snapshots = new VolumeSnapshots(connection, volume);
        List<View> views = new ArrayList<>();
        ListSnapshotsReply all = snapshots.list();
        for (SnapshotRow row : all.getSnapshotsList()) {
          views.add(snapshots.measure(row));
        }
        output.print(views, table(views));
        RevertRecord revert = all.getRevert();
        if (Reverting.isUnderWay(revert) || revert.getPhase() == RevertRecord.Phase.FAILED) {
          output.err().println("lockstep: " + snapshots.describe(revert));
        }
        for (CloneRecord clone : all.getClonesList()) {
          boolean last = clone.equals(all.getClones(all.getClonesCount() - 1));
          if (Cloning.isUnderWay(clone) || (last && clone.getPhase() == CloneRecord.Phase.FAILED)) {
            output.err().println("lockstep: " + snapshots.describe(clone));
          }
        }
      }
      return 0;
    }
  }

  @Command(
      name = "info",
      description = {"Shows one snapshot, and the space that it uses on each replica.", SPACE_HELP},
      footer = {"", "Example: lockstep snapshot info photos before-the-move"})
  static final class Describe implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private Named named;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        VolumeSnapshots snapshots = new VolumeSnapshots(connection, named.volume);
        SnapshotRow row = snapshots.find(named.name);
        View view = snapshots.measure(row);
        long every = view.everySeconds();
        String origin =
            view.expiresMs() == 0
                ? (row.hasPair() ? "for mirroring" : "by hand")
                : "before a revert, and kept until " + Words.time(view.expiresMs()) + " at most";
        output.print(
            view,
            new Table("snapshot", Words.oneLine(view.name()))
                .row("state", view.state())
                .row("created", Words.time(view.createdMs()))
                .row("made", every == 0 ? origin : "every " + Schedules.text(every))
                .row("kept files", view.keptFiles())
                .row("kept", Words.bytes(view.keptBytes()))
                .row(
                    "own",
                    "at most " + Words.bytes(view.ownBytes()) + ", which no other snapshot needs"));
      }
      return 0;
    }
  }

  @Command(
      name = "delete",
      description = {
        "Deletes a snapshot for good. Its space is freed in the background.",
        "On a terminal, it asks first if the snapshot has file contents that nothing else has."
      },
      footer = {"", "Example: lockstep snapshot delete photos before-the-move"})
  static final class Delete implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;
    @Mixin private Named named;

    @Option(
        names = "--force",
        description = "do not ask, and delete even a snapshot that a mirror needs")
    private boolean force;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        announce(new VolumeSnapshots(connection, named.volume));
        DeleteSnapshot delete =
            DeleteSnapshot.newBuilder()
                .setVolume(named.volume.text())
                .setName(named.name)
                .setForce(force)
                .build();
        connection.ask(
            Request.newBuilder().setDeleteSnapshot(delete).build(), ClusterOptions.ASK_NS);
        spec.commandLine()
            .getOut()
            .println(
                "deleted snapshot " + Words.oneLine(named.name) + " of " + named.volume.text());
      }
      return 0;
    }

    /** The master explains a snapshot that is missing or unfinished. */
    private void announce(VolumeSnapshots snapshots) throws UserError, Outcome {
      for (SnapshotRow row : snapshots.list().getSnapshotsList()) {
        long ownBytes =
            row.getName().equals(named.name) && row.getState().equals("READY")
                ? snapshots.measure(row).ownBytes()
                : 0;
        if (ownBytes > 0) {
          Confirmation.of(spec.commandLine().getErr(), force)
              .require(
                  "this destroys earlier contents of files that only snapshot %s has (up to %s), and cannot be undone"
                      .formatted(named.name, Words.bytes(ownBytes)));
        }
      }
    }
  }

  @Command(
      name = "revert",
      description = {
        "Returns a volume to the state of one of its snapshots. The volume must not be mounted.",
        "It first makes the snapshot before-revert-TIME, which stays for up to a day. A revert to that one undoes this one. All other snapshots stay, also newer ones.",
        "The master does the work, and goes on if this command ends."
      },
      footer = {"", "Example: lockstep snapshot revert photos before-the-move"})
  static final class Revert implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;
    @Mixin private Named named;

    @Option(
        names = "--force",
        description = "revert even if the snapshot before the revert fails, and do not ask")
    private boolean force;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        VolumeSnapshots snapshots = new VolumeSnapshots(connection, named.volume);
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        if (KnownWrongSizes.of(status, named.volume.text()).hidesAWholeFile()) {
          throw UserError.failed(
              "volume %s has a file that wrongly seems empty, so no snapshot has its bytes; first, %s",
              named.volume.text(), SizeFindings.repair(named.volume.text(), cluster.words()));
        }
        PrintWriter err = spec.commandLine().getErr();
        new UndoableRevert(connection, snapshots, named.volume.text(), named.name)
            .run(status, Confirmation.strict(err, force), spec.commandLine().getOut(), err);
      }
      return 0;
    }
  }
}
