package io.lockstep.repro.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.repro.EagerLockRepro;
import io.lockstep.repro.HistoricMaster;
import io.lockstep.repro.WatchedMount;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.DaemonOptions;
import io.lockstep.tools.cli.options.LoadOptions;
import io.lockstep.tools.cli.options.MountArguments;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.config.MountSettings;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.Lifetime;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep repro}. Confined to the main thread. */
@Command(
    name = "repro",
    description = {
      "Reproduces a bug of another system, and tests Lockstep for it.",
      "Each reproduction runs real processes in a temporary cluster. Its option --variant"
          + " chooses between the other system's faulty logic and Lockstep's own."
    },
    subcommands = {
      ReproCommand.EagerLockReproduction.class,
      ReplicaReproductions.CreateVerify.class,
      ReplicaReproductions.CrashLoop.class,
      SnapshotReproduction.class,
      StormReproduction.class
    },
    footer = {"", "Example: lockstep repro eager-lock --variant afr-before --seconds 10"})
final class ReproCommand extends CommandGroup {
  private static final int THREADS_MAX = 256;

  ReproCommand() {
    super("bug");
  }

  /** {@code lockstep repro eager-lock}. */
  @Command(
      name = "eager-lock",
      description = {
        "A lock that stays for ever when descriptors are written and closed at once.",
        "Many threads write and close one file on one mount, while a second mount competes for"
            + " the file. A third mount writes at the end. If the race has not occurred within"
            + " --seconds, the run lasts up to four times as long.",
        "Exit code 0: nothing violated; 1: violated, or INCONCLUSIVE; 2: misuse. The "
            + "last line is the verdict."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro eager-lock --variant afr-before --delay wake=0..50"})
  static final class EagerLockReproduction implements Callable<Integer> {
    @Mixin private VariantOption variant;
    @Mixin private LoadOptions load;
    @Mixin private DelayOptions delay;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      EagerLockRepro.Options options =
          new EagerLockRepro.Options(
              variant.variant(), load.threads(2, THREADS_MAX), load.durationNs(), delay.delays());
      EagerLockRepro.Report report =
          WatchedRun.watch(
              output,
              options.durationNs(),
              this::print,
              (onStep, onReport) ->
                  new EagerLockRepro(options, LocalCluster.launcher(), onStep).run(onReport));
      return report.isGood() ? 0 : ExitCodes.FAILED;
    }

    private void print(EagerLockRepro.Report report) {
      PrintWriter out = output.out();
      output.print(report, table(report));
      if (!output.isJson()) {
        report.details().forEach(out::println);
        out.println(report.verdict());
        out.flush();
      }
    }

    private static Table table(EagerLockRepro.Report report) {
      Table table =
          new Table(
              "VARIANT", "OPERATIONS", "LONGEST", "RACES", "VIOLATIONS", "STALE", "THIRD MOUNT");
      table.row(
          report.variant(),
          report.load().operations(),
          report.load().longestMs() + " ms",
          report.races(),
          report.violations(),
          report.stale().size(),
          report.thirdMountMs() < 0 ? "blocked" : report.thirdMountMs() + " ms");
      return table;
    }
  }

  /** The master of a reproduction. */
  @Command(
      name = "repro-master",
      hidden = true,
      description = "A master whose lockd follows the variant's rule; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro eager-lock"})
  static final class Master implements Callable<Integer> {
    @Mixin private DaemonOptions options;
    @Mixin private VariantOption variant;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      MasterSettings settings = MasterSettings.from(options.entries("repro-master"));
      boolean historic = variant.variant().isHistoric();
      Lifetime.run(
          options.stopWithStdin(), lifetime -> HistoricMaster.start(settings, historic, lifetime));
      return 0;
    }
  }

  /** A mount of a reproduction. */
  @Command(
      name = "repro-mount",
      hidden = true,
      description = "A mount with the variant's eager lock; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro eager-lock"})
  static final class Mount implements Callable<Integer> {
    @Mixin private MountArguments mount;
    @Mixin private VariantOption variant;
    @Mixin private DelayOptions delay;

    @Option(names = "--report", required = true, description = "what it saw, again and again")
    private Path report;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      MountSettings settings = mount.settings(Times.DEFAULT.operationNs());
      WatchedMount watched = new WatchedMount(settings, variant.variant(), delay.delays(), report);
      Lifetime.run(
          mount.stopWithStdin(), lifetime -> watched.start(ClusterDirectory.state(), lifetime));
      return 0;
    }
  }
}
