package io.lockstep.tools.cli;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.ClusterViews;
import io.lockstep.tools.cli.views.ClusterViews.DaemonView;
import io.lockstep.tools.cli.views.ClusterViews.StatusView;
import io.lockstep.tools.cli.views.DaemonWarnings;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.MountViews.MountView;
import io.lockstep.tools.cli.views.VolumeViews;
import io.lockstep.tools.cli.views.ZoneSafety;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForeignDaemonRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code lockstep cluster ...}. Confined to the main thread. */
@Command(
    name = "cluster",
    description = "Creates and manages a cluster; starts and stops its daemons.",
    subcommands = {
      ClusterCommand.Status.class,
      RepairCommand.Settings.class,
      SpareCommand.class,
      UpgradeCommand.class,
      MachineCommands.Init.class,
      MachineCommands.Invitation.class,
      MachineCommands.Start.class,
      MachineCommands.Restart.class,
      MachineCommands.Enable.class,
      MachineCommands.Run.class,
      MachineCommands.Stop.class,
      LeaveCommands.Leave.class,
      LeaveCommands.Dissolve.class
    },
    footer = {"", "Example: lockstep cluster status"})
final class ClusterCommand extends CommandGroup {
  ClusterCommand() {
    super("command");
  }

  @Command(
      name = "status",
      description = {
        "Shows the masters, the storage daemons, the volumes and the mounts.",
        "Exit code 0 if every process answers, no disk is full and all replicas are clean, 1 otherwise."
      },
      footer = {"", "Example: lockstep cluster status --output json"})
  static final class Status implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Mixin private WideOption wide;

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      try (AdminConnection connection = cluster.connect()) {
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        StatusView view = ClusterViews.view(connection, status, MountProbe.OPEN);
        if (!output.isJson()) {
          print(output.out(), status);
        }
        output.print(
            view,
            daemons(view.daemons(), status.getDaemonsList()),
            volumes(status.getVolumesList()),
            mounts(view.mounts()));
        MasterViews.explain(view.masters(), output.err());
        boolean complete = StorageAdmin.explain(connection, status, output.err());
        DaemonWarnings.of(status)
            .forEach(each ->
                output
                    .err()
                    .println(Words.oneLine(each.what() + ": " + each.why() + "; " + each.next())));
        String zones = ZoneSafety.of(status, view).sentence();
        if (!zones.isEmpty()) {
          output.err().println(zones);
          output.err().flush();
        }
        UpgradeCommand.maybeRemind(status, cluster, output.err());
        List<Finding> ill = ClusterViews.ill(view);
        // A process or a disk that is not well explains what its replicas lack.
        return ill.isEmpty() ? explainReplicas(status, complete) : output.explain(ill);
      }
    }

    private int explainReplicas(ClusterStatusReply status, boolean complete) throws UserError {
      HealViews.HealView replicas = HealViews.view(status, null);
      if (!replicas.clean()) {
        output.err().println("lockstep: " + HealViews.next(replicas, status.getLeader()));
        output.err().flush();
      }
      return replicas.clean() && complete ? 0 : ExitCodes.FAILED;
    }

    private static void foreign(PrintWriter out, ClusterStatusReply status) {
      for (ForeignDaemonRow row : status.getForeignDaemonsList()) {
        out.printf(
            Locale.ROOT,
            "storage daemon %s belongs to cluster %016x, not to this one: refused %d times, last"
                + " %d s ago%n%n",
            Words.shortId(row.getDaemon()),
            row.getCluster(),
            row.getRefusals(),
            row.getRefusedMsAgo() / 1000);
      }
    }

    private static void print(PrintWriter out, ClusterStatusReply status) {
      out.printf(
          Locale.ROOT,
          "cluster %016x, version %s, leader %s, applied %d, lockd term %d%s, %d leases,"
              + " feature level %d%n%n",
          status.getCluster(),
          status.getVersion(),
          status.getLeader(),
          status.getAppliedIndex(),
          status.getLockdTerm(),
          status.getInGrace() ? " (in grace)" : "",
          status.getLeases(),
          FeatureLevel.of(status.getLevel()));
      foreign(out, status);
    }

    private Table daemons(List<DaemonView> views, List<DaemonRow> rows) {
      Table table =
          wide.table(
              List.of("STORAGE", "STATE", "REPLICAS", "FREE", "CAPACITY"),
              "ID",
              "ADDRESS",
              "MACHINE",
              "ZONE",
              "VERSION");
      for (int i = 0; i < views.size(); i++) {
        DaemonView view = views.get(i);
        table.row(
            wide.cells(
                List.of(
                    view.name(),
                    view.state(),
                    rows.get(i).getReplicasCount(),
                    Words.bytes(view.freeBytes()),
                    Words.bytes(view.capacityBytes())),
                Words.shortId(rows.get(i).getDaemon()),
                view.address(),
                LockViews.dash(view.machine()),
                LockViews.dash(view.zone()),
                view.version()));
      }
      return table;
    }

    private static Table volumes(List<VolumeRow> rows) {
      Table table = new Table("VOLUME", "STATE", "FILES", "SIZE", "TAKEN", "MEMBERS");
      for (VolumeRow row : rows) {
        table.row(
            row.getName(),
            row.getState(),
            row.getChargedFiles(),
            Words.bytes(row.getChargedBytes()),
            VolumeViews.taken(row),
            VolumeViews.sets(row));
      }
      return table;
    }

    private Table mounts(List<MountView> views) {
      Table table =
          wide.table(
              List.of("MOUNT", "STATE", "VOLUME", "HOST", "PID", "OPEN", "HEARD"),
              "SESSION",
              "VERSION");
      for (MountView view : views) {
        table.row(
            wide.cells(
                List.of(
                    view.mountPoint(),
                    view.state(),
                    view.volume(),
                    view.host(),
                    view.pid(),
                    view.openFiles(),
                    view.heard()),
                view.session() == 0 ? "-" : view.session(),
                LockViews.dash(view.version())));
      }
      return table;
    }
  }
}
