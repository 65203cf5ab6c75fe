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
import io.lockstep.tools.cli.views.RepairViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.ToLongFunction;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** {@code lockstep heal ...}. Confined to the main thread. */
@Command(
    name = "heal",
    description = "Shows how replicas catch up on missed writes, and sets the rate.",
    subcommands = {HealCommand.Status.class, HealListCommand.class, HealRateCommand.class},
    footer = {"", "Example: lockstep heal status --volume demo"})
final class HealCommand extends CommandGroup {
  HealCommand() {
    super("command");
  }

  /** What {@code heal status} prints as JSON. */
  record StatusView(
      boolean clean,
      long bytesPerSecond,
      List<MemberView> members,
      RepairViews.RepairView repair) {}

  @Command(
      name = "status",
      description = {
        "Shows the state of each replica, and the progress of heals.",
        "For a volume with several replica sets, it prints a summary; --wide lists each replica.",
        "Exit code 0 if all replicas are clean or moving, and nothing is left to heal, rebuild or"
            + " drain; 1 otherwise."
      },
      footer = {
        "",
        "States of a replica:",
        "  clean        it has missed no write",
        "  healing      it is copying the writes that it has missed",
        "  waiting      it will begin to heal soon",
        "  moving       it is being filled, to replace a replica on another disk",
        "  verifying    its blocks are being checked, for example after a rebuild",
        "  damaged      it has bad blocks of which no replica has a good copy",
        "  lost         its directory is gone or damaged",
        "  full         its disk is full",
        "  closed       all replicas of its set were away, and too few are back",
        "  out of step  it has failed, and heals after a pause",
        "  away         its storage daemon does not answer",
        "",
        "Example: lockstep heal status --volume demo"
      })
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
        ListMovesReply moves = Rebuild.all(connection);
        output.print(
            new StatusView(
                view.clean(), view.bytesPerSecond(), view.members(), RepairViews.view(moves)),
            table(view));
        boolean complete = StorageAdmin.explain(moves, status, output.err());
        String next = HealViews.next(view, status);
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
      Collection<List<MemberView>> lines =
          wide.isGiven()
              ? view.members().stream().map(List::of).toList()
              : RepairViews.alike(view.members());
      for (List<MemberView> alike : lines) {
        MemberView member = alike.getFirst();
        long daemons = alike.stream().map(MemberView::name).distinct().count();
        table.row(
            wide.cells(
                List.of(
                    member.volume(),
                    daemons == 1 ? member.name() : daemons + " daemons",
                    member.state() + (alike.size() == 1 ? "" : " (" + alike.size() + " replicas)"),
                    healed(alike),
                    sum(alike, MemberView::dirty),
                    sum(alike, MemberView::pending),
                    member.note()),
                member.mode(),
                member.set(),
                member.member(),
                LockViews.dash(member.address())));
      }
      return table;
    }

    private static long sum(List<MemberView> members, ToLongFunction<MemberView> figure) {
      return members.stream().mapToLong(figure).sum();
    }

    private static String healed(List<MemberView> members) {
      long total = sum(members, MemberView::healTotal);
      String bytes = Words.bytes(sum(members, MemberView::healBytes));
      if (total == 0) {
        return bytes;
      }
      String done = sum(members, MemberView::healDone) + "/" + total + ", " + bytes;
      long seconds =
          (members.stream().mapToLong(MemberView::healLeftMs).max().orElse(0) + 999) / 1000;
      String left = seconds < 120 ? seconds + " s" : seconds / 60 + " min";
      return seconds == 0 ? done : done + ", about " + left + " left";
    }
  }
}
