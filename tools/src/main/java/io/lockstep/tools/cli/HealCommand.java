package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.HealView;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code lockstep heal ...}. Confined to the main thread. */
@Command(
    name = "heal",
    description = "Replicas that are out of step: status, list, rate.",
    subcommands = {HealCommand.Status.class, HealListCommand.class, HealRateCommand.class},
    footer = {"", "Example: lockstep heal status --volume demo"})
final class HealCommand extends CommandGroup {
  HealCommand() {
    super("command");
  }

  @Command(
      name = "status",
      description = {
        "Shows each member: clean, healing with its progress, waiting to be healed, verifying (its "
            + "rebuild is read back), damaged, lost (its directory is gone), full (its disk is), "
            + "closed (too few members are back), out of step (it "
            + "failed, and has not come back), or away.",
        "Exit code 0 if all are clean, 1 otherwise."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep heal status --volume demo"})
  static final class Status implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Mixin private VolumeName.Filter volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        VolumeRow only = volume.find(connection);
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        HealView view = HealViews.view(status, only);
        output.print(view, table(view));
        boolean complete = StorageAdmin.explain(connection, status, output.err());
        String next = HealViews.next(view, status.getLeader());
        if (!next.isEmpty()) {
          output.err().println("lockstep: " + next);
          output.err().flush();
        }
        return view.clean() && complete ? 0 : ExitCodes.FAILED;
      }
    }

    private Table table(HealView view) {
      Table table =
          wide.table(
              List.of("VOLUME", "STORAGE", "STATE", "HEALED", "DIRTY", "PENDING", "NOTE"),
              "MODE",
              "SET",
              "MEMBER",
              "ADDRESS");
      for (MemberView member : view.members()) {
        table.row(
            wide.cells(
                List.of(
                    member.volume(),
                    member.name(),
                    member.state(),
                    healed(member),
                    member.dirty(),
                    member.pending(),
                    member.note()),
                member.mode(),
                member.set(),
                member.member(),
                LockViews.dash(member.address())));
      }
      return table;
    }

    private static String healed(MemberView member) {
      String bytes = Words.bytes(member.healBytes());
      if (member.healTotal() == 0) {
        return bytes;
      }
      String done = member.healDone() + "/" + member.healTotal() + ", " + bytes;
      long seconds = (member.healLeftMs() + 999) / 1000;
      String left = seconds < 120 ? seconds + " s" : seconds / 60 + " min";
      return seconds == 0 ? done : done + ", about " + left + " left";
    }
  }
}
