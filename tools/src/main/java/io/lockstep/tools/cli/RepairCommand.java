package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.views.RepairViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.config.Quantity;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetRepair;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep repair ...} and {@code lockstep cluster set}. Confined to the main thread. */
@Command(
    name = "repair",
    description = "Pauses or resumes automatic rebuilds and moves of replicas.",
    subcommands = {RepairCommand.Pause.class, RepairCommand.Resume.class},
    footer = {"", "Example: lockstep repair pause"})
final class RepairCommand extends CommandGroup {
  private static final long CHANGE_NS = TimeUnit.SECONDS.toNanos(30);

  RepairCommand() {
    super("command");
  }

  /** Changes the settings, and shows them. */
  private abstract static class Change implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    abstract SetRepair change() throws UserError;

    @Override
    public Integer call() throws UserError, Outcome {
      SetRepair change = change();
      try (AdminConnection connection = cluster.connect()) {
        if (!change.equals(SetRepair.getDefaultInstance())) {
          connection.ask(Request.newBuilder().setSetRepair(change).build(), CHANGE_NS);
        }
        RepairViews.RepairView now = RepairViews.view(Rebuild.all(connection));
        output.print(
            now,
            new Table("REPAIR AFTER", "PAUSED")
                .row(RepairViews.duration(now.repairAfterMs()), now.paused() ? "yes" : "no"));
      }
      return 0;
    }
  }

  @Command(
      name = "pause",
      description = {
        "Pauses automatic rebuilds and moves of replicas, for example during maintenance.",
        "Copying that has already begun continues. Daemons that return still heal, and storage"
            + " drain and storage replace still work."
      },
      footer = {"", "Example: lockstep repair pause"})
  static final class Pause extends Change {
    @Override
    SetRepair change() {
      return SetRepair.newBuilder().setPaused(true).build();
    }
  }

  @Command(
      name = "resume",
      description = {
        "Resumes automatic rebuilds and moves of replicas.",
        "If a daemon has been silent for longer than the cluster's --repair-after, its replicas"
            + " are rebuilt at once."
      },
      footer = {"", "Example: lockstep repair resume"})
  static final class Resume extends Change {
    @Override
    SetRepair change() {
      return SetRepair.newBuilder().setPaused(false).build();
    }
  }

  @Command(
      name = "set",
      description = "Changes the settings of the cluster, and shows them.",
      footer = {"", "Example: lockstep cluster set --repair-after 30min"})
  static final class Settings extends Change {
    private static final Quantity REPAIR_AFTER = Quantity.millis("5s", "365d");

    @Option(
        names = "--repair-after",
        paramLabel = "DURATION",
        description =
            "how long a storage daemon may be silent or failing before its replicas are rebuilt on"
                + " other disks (10min in a new cluster)")
    private @Nullable String repairAfter;

    @Override
    SetRepair change() throws UserError {
      return repairAfter == null
          ? SetRepair.getDefaultInstance()
          : SetRepair.newBuilder()
              .setAfterMs(REPAIR_AFTER.parse("--repair-after", repairAfter))
              .build();
    }
  }
}
