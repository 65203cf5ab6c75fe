package io.lockstep.tools.cli.mirror;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.MirrorOrder;
import io.lockstep.wire.message.MirrorRow;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** The commands that give the mirror service some work, and wait for it. Immutable. */
final class MirrorOrderCommands {
  private static final String GOES_ON = "The work goes on if this command is interrupted.";

  private MirrorOrderCommands() {}

  /** Confined to the main thread. */
  abstract static class Order implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private VolumeName.Parameter volume;

    private final MirrorOrder.Kind kind;

    Order(MirrorOrder.Kind kind) {
      this.kind = kind;
    }

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        MirroredVolume mirror =
            MirroredVolume.of(connection, volume.name(), Terminal.progress(output.err()));
        String result = mirror.order(kind).getResult();
        MirrorRow row = mirror.row();
        if (!result.isEmpty()) {
          output.err().println(Words.oneLine(result));
        }
        output.print(MirrorViews.view(row), MirrorViews.mirrors(List.of(row)));
        if (kind != MirrorOrder.Kind.CHECK) {
          return 0;
        }
        List<Finding> found = MirrorViews.difference(row, "").stream().toList();
        found.forEach(each -> output.err().println(each.causeLine()));
        return output.explain(found);
      }
    }
  }

  @Command(
      name = "sync",
      description = {
        "Brings a mirror up to date now, and waits for that.",
        "By default, the source makes at most one snapshot a minute for it. " + GOES_ON
      },
      footer = {"", "Example: lockstep mirror sync photos"})
  static final class Sync extends Order {
    Sync() {
      super(MirrorOrder.Kind.ROUND);
    }
  }

  @Command(
      name = "check",
      description = {
        "Compares the newest copy of a mirror with its source.",
        "It compares all names, attributes and bytes, and exits with 1 if anything differs. Each"
            + " site reads its own disks, and only checksums cross the link. "
            + GOES_ON
      },
      footer = {"", "Example: lockstep mirror check photos"})
  static final class Check extends Order {
    Check() {
      super(MirrorOrder.Kind.CHECK);
    }
  }

  @Command(
      name = "resync",
      description = {
        "Compares all files with a new snapshot of the source, and copies what differs.",
        "Use it if a check has found a difference, or a round cannot end. The history stays. "
            + GOES_ON
      },
      footer = {"", "Example: lockstep mirror resync photos"})
  static final class Resync extends Order {
    Resync() {
      super(MirrorOrder.Kind.RESYNC);
    }
  }
}
