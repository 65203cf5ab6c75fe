package io.lockstep.repro.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Outcome;
import io.lockstep.repro.StormHost;
import io.lockstep.repro.StormRepro;
import io.lockstep.repro.StormVariant;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.Lifetime;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code lockstep repro mount-storm}. Confined to the main thread. */
@Command(
    name = "mount-storm",
    description = {
      "A new mount that waits for ever for the previous mount of its volume.",
      "Threads work in many volumes, and unmount and mount them again and again, while"
          + " background workers drop the kernel's cached pages. One process serves all mounts. The"
          + " run ends at the first violation, and lasts up to a minute longer if the race has not"
          + " occurred.",
      "Exit code 0: nothing violated; 1: violated, or INCONCLUSIVE; 2: misuse. The "
          + "last line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep repro mount-storm --variant zfs-before --mounts 4"})
final class StormReproduction implements Callable<Integer> {
  private static final int MOUNTS_MAX = 50;
  private static final int THREADS_MAX = 256;
  private static final Quantity MINUTES = Quantity.millis("1ms", "1d").withBareUnit("min");

  @Mixin private Variant variant;
  @Mixin private OutputOptions output;

  @Option(
      names = "--mounts",
      paramLabel = "N",
      defaultValue = "20",
      description = "number of mounts, each with its own volume (default: ${DEFAULT-VALUE})")
  private int mounts;

  @Option(
      names = "--threads",
      paramLabel = "N",
      defaultValue = "32",
      description = "number of threads that work, unmount and mount (default: ${DEFAULT-VALUE})")
  private int threads;

  @Option(
      names = "--minutes",
      paramLabel = "TIME",
      defaultValue = "5",
      description = "how long to run, like 0.5 or 30s (default: ${DEFAULT-VALUE} minutes)")
  private String minutes;

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    StormRepro.Options options =
        new StormRepro.Options(
            variant.variant(),
            Bounds.within("--mounts", mounts, 1, MOUNTS_MAX),
            Bounds.within("--threads", threads, 1, THREADS_MAX),
            durationNs());
    StormRepro.Report report =
        WatchedRun.watch(
            output,
            options.durationNs(),
            this::print,
            (onStep, onReport) ->
                new StormRepro(options, LocalCluster.launcher(), onStep).run(onReport));
    return report.isGood() ? 0 : ExitCodes.FAILED;
  }

  private void print(StormRepro.Report report) {
    Table table =
        new Table(
            "VARIANT", "MOUNTS", "LONGEST", "LONGEST UNMOUNT", "OPERATIONS", "LONGEST", "RACES");
    table.row(
        report.variant(),
        report.mounts(),
        report.longestMountMs() + " ms",
        report.longestUnmountMs() + " ms",
        report.operations(),
        report.longestOperationMs() + " ms",
        report.races());
    output.print(report, table);
    if (!output.isJson()) {
      output.out().println(report.verdict());
      output.out().flush();
    }
  }

  private long durationNs() throws UserError {
    return TimeUnit.MILLISECONDS.toNanos(MINUTES.parse("--minutes", minutes));
  }

  /** {@code --variant}. Confined to its command. */
  static final class Variant {
    @Option(
        names = "--variant",
        paramLabel = "NAME",
        defaultValue = "lockstep",
        description = {
          "zfs-before: OpenZFS 2.3.1, before the fix of its issue 17138;",
          "lockstep: ours (default: ${DEFAULT-VALUE})"
        })
    private String name;

    StormVariant variant() throws UserError {
      for (StormVariant each : StormVariant.values()) {
        if (each.toString().equals(name)) {
          return each;
        }
      }
      throw UserError.misuse("--variant is \"%s\", expected zfs-before or lockstep", name);
    }
  }

  /** The process that serves the mounts of this reproduction. */
  @Command(
      name = "repro-mounts",
      hidden = true,
      description = "Mounts and unmounts as its input says; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro mount-storm"})
  static final class Mounts implements Callable<Integer> {
    @Mixin private Variant variant;

    @Parameters(paramLabel = "DIR", description = "of the cluster")
    private Path directory;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      StormHost host = new StormHost(new ClusterDirectory(directory), variant.variant());
      BufferedReader orders = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      Lifetime.run(
          false,
          lifetime -> {
            lifetime.closes(host).serve(orders, System.out);
            lifetime.end(0);
          });
      return 0;
    }
  }
}
