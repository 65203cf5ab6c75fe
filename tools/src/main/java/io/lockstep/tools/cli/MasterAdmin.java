package io.lockstep.tools.cli;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Confirmation;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Steps;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cli.views.MasterViews;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.machine.KnownMasters;
import io.lockstep.tools.machine.Machine;
import io.lockstep.tools.machine.MastersLeft;
import io.lockstep.tools.quickstart.Masters;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.RemoveMaster;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.TransferLead;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands below {@code lockstep master} that list and change the masters. Immutable. */
final class MasterAdmin {
  private static final long CHANGE_NS = TimeUnit.SECONDS.toNanos(30);

  private MasterAdmin() {}

  /** {@code lockstep master list}. Confined to the main thread. */
  @Command(
      name = "list",
      description = {
        "Lists the masters of a cluster.",
        "A majority of the voting masters must run. If the number of masters is even, one of them"
            + " has no vote, and only keeps a copy of the metadata.",
        "Exit code 0 if every master answers and one leads, 1 otherwise."
      },
      footer = {"", "Example: lockstep master list --output json"})
  static final class Listing implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Override
    public Integer call() throws UserError, Outcome {
      return list(cluster, output, wide);
    }
  }

  private static int list(ClusterOptions cluster, OutputOptions output, WideOption wide)
      throws UserError, Outcome {
    try (AdminConnection connection = cluster.connect()) {
      List<MasterView> masters = MasterViews.of(connection);
      Table table = wide.table(List.of("MASTER", "ADDRESS", "ROLE", "STATE"), "VERSION");
      masters.forEach(each ->
          table.row(
              wide.cells(
                  List.of(each.master(), each.address(), each.role(), each.stateInWords()),
                  LockViews.dash(each.version()))));
      output.print(masters, table);
      MasterViews.explain(masters, output.err());
      return output.explain(MasterViews.ill(masters));
    }
  }

  /** {@code lockstep master add}. Confined to the main thread. */
  @Command(
      name = "add",
      description = {
        "Starts one more master on this machine. Mounts go on meanwhile.",
        "Use it in a quickstart, or on a machine that has joined a cluster and has no master. A"
            + " second or fourth master does not vote until one more is added."
      },
      footer = {"", "Example: lockstep master add"})
  static final class Addition implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, IOException, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        if (MasterViews.of(connection).size() >= ClusterDirectory.MASTERS_MAX) {
          throw UserError.failed(
              "the cluster has %d masters, which is the most; remove one first: lockstep master"
                  + " remove MASTER",
              ClusterDirectory.MASTERS_MAX);
        }
      }
      ClusterDirectory directory = cluster.local(cluster.find()).orElseThrow(Addition::notJoined);
      LocalCluster local = new LocalCluster(directory, LocalCluster.launcher(), false, Map.of());
      if (directory.isMachine()) {
        new Machine(local, Steps.printedTo(output.err())).addMaster();
      } else {
        new Masters(local).add(Steps.printedTo(output.err()));
      }
      cluster.note("add-master", "add master");
      return list(cluster, output, new WideOption());
    }

    private static UserError notJoined() {
      return UserError.failed(
          "this machine has not joined that cluster; lockstep join TOKEN does that, and lockstep"
              + " master --join runs a master by hand");
    }
  }

  /** {@code lockstep master remove}. Confined to the main thread. */
  @Command(
      name = "remove",
      description = {
        "Removes a master that is gone for good.",
        "The others go on without it. Its process ends if it still runs. Do not start it again: it "
            + "would join the others again.",
        "It says which masters are left. On a terminal, it asks before it leaves a single one running."
      },
      footer = {"", "Example: lockstep master remove master-2"})
  static final class Removal implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;

    @Option(names = "--force", description = "do not ask, even if a single master is left")
    private boolean force;

    @Parameters(
        paramLabel = "MASTER",
        description = "name of the master, as lockstep master list shows it")
    private String master;

    @Override
    public Integer call() throws UserError, Outcome {
      PrintWriter err = spec.commandLine().getErr();
      try (AdminConnection connection = cluster.connectToDestroy()) {
        List<MasterRow> masters = KnownMasters.listed(connection);
        MastersLeft left = MastersLeft.without(master, masters, connection);
        boolean asks = left.becomesSingle() && !isRefused(masters);
        if (asks) {
          Confirmation.of(err, force).require(left.words());
        }
        connection.ask(
            Request.newBuilder()
                .setRemoveMaster(RemoveMaster.newBuilder().setMaster(master))
                .build(),
            CHANGE_NS);
        err.println(
            Words.oneLine(
                (asks ? "master " + master + " is removed" : left.words())
                    + "; to have a master again, run lockstep master add on a machine without one"));
        err.flush();
      }
      return 0;
    }

    /** The masters remove their leader only if one other is left. */
    private boolean isRefused(List<MasterRow> masters) {
      return masters.size() > 2
          && masters.stream().anyMatch(row -> row.getLeads() && row.getMaster().equals(master));
    }
  }

  /** {@code lockstep master transfer}. Confined to the main thread. */
  @Command(
      name = "transfer",
      description = "Lets another master lead, for example before maintenance of the leader.",
      footer = {"", "Example: lockstep master transfer master-2"})
  static final class Transfer implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;

    @Parameters(
        paramLabel = "MASTER",
        arity = "0..1",
        defaultValue = "",
        description = "name of the new leader (default: any other master that can lead)")
    private String master;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        String from = master.isEmpty() ? leader(connection) : "";
        connection.ask(
            Request.newBuilder()
                .setTransferLead(TransferLead.newBuilder().setMaster(master).setFrom(from))
                .build(),
            CHANGE_NS);
      } catch (Outcome e) {
        if (e.code() != ErrorCode.TIMED_OUT) {
          throw e;
        }
        throw UserError.failed(
            "%s; a master leads only when it runs and has caught up: see lockstep master list",
            e.getMessage());
      }
      return 0;
    }

    /** Only the leader answers with the status. Any master lists, and may name a former leader. */
    private static String leader(AdminConnection connection) throws Outcome {
      String address = connection.status(CHANGE_NS).getLeader();
      Request list = Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();
      return connection.ask(list, CHANGE_NS).getListMasters().getMastersList().stream()
          .filter(row -> row.getAddress().equals(address))
          .map(MasterRow::getMaster)
          .findAny()
          .orElse("");
    }
  }
}
