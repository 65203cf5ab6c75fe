package io.lockstep.repro.cli;

import io.lockstep.core.Outcome;
import io.lockstep.repro.HistoricMaster;
import io.lockstep.repro.SnapshotRepro;
import io.lockstep.repro.SnapshotVariant;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.MasterOptions;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.config.MasterSettings;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.Lifetime;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code lockstep repro snapshot-apply}. Confined to the main thread. */
@Command(
    name = "snapshot-apply",
    description = {
      "A master that is read while it takes over the state of another one.",
      "One of three masters is away until the others have deleted the log that it misses. When it "
          + "returns, threads read it while it copies their state. Takes about half a minute.",
      "Exit code 0: nothing violated; 1: violated, or INCONCLUSIVE; 2: misuse. The "
          + "last line is the verdict."
    },
    mixinStandardHelpOptions = true,
    footer = {"", "Example: lockstep repro snapshot-apply --variant cubefs-before"})
final class SnapshotReproduction implements Callable<Integer> {
  private static final int THREADS_MAX = 64;

  @Mixin private Variant variant;
  @Mixin private OutputOptions output;

  @Option(
      names = "--threads",
      paramLabel = "N",
      defaultValue = "4",
      description = "number of reading threads (default: ${DEFAULT-VALUE})")
  private int threads;

  @Override
  public Integer call() throws UserError, IOException, Outcome, InterruptedException {
    SnapshotRepro.Options options =
        new SnapshotRepro.Options(
            variant.variant(), Bounds.within("--threads", threads, 1, THREADS_MAX));
    SnapshotRepro.Report report =
        WatchedRun.watch(
            output,
            0,
            this::print,
            (onStep, onReport) ->
                new SnapshotRepro(options, LocalCluster.launcher(), onStep).run(onReport));
    return report.isGood() ? 0 : ExitCodes.FAILED;
  }

  private void print(SnapshotRepro.Report report) {
    Table table =
        new Table("VARIANT", "OLD READS", "NEW READS", "CRASHES", "PARTIAL READS", "WORST WAIT");
    table.row(
        report.variant(),
        report.oldReads(),
        report.newReads(),
        report.crashes(),
        report.partialReads(),
        report.worstWaitMs() + " ms");
    output.print(report, table);
    if (!output.isJson()) {
      PrintWriter out = output.out();
      Stream.of(report.lastWords(), report.firstPartial())
          .filter(detail -> !detail.isEmpty())
          .forEach(out::println);
      out.println(report.verdict());
      out.flush();
    }
  }

  /** {@code --variant}. Confined to its command. */
  static final class Variant {
    @Option(
        names = "--variant",
        paramLabel = "NAME",
        defaultValue = "lockstep",
        description = {
          "cubefs-before: CubeFS before the fix of its issue 3152; cubefs-after: with it;",
          "lockstep: ours (default: ${DEFAULT-VALUE})"
        })
    private String name;

    SnapshotVariant variant() throws UserError {
      return SnapshotVariant.named(name)
          .orElseThrow(() ->
              UserError.misuse(
                  "--variant is \"%s\", expected cubefs-before, cubefs-after or lockstep", name));
    }
  }

  /** A master of this reproduction. */
  @Command(
      name = "repro-snapshot-master",
      hidden = true,
      description =
          "A master that installs states by the variant's rule; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro snapshot-apply"})
  static final class Master implements Callable<Integer> {
    @Mixin private MasterOptions options;
    @Mixin private Variant variant;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      MasterSettings settings = options.settings("repro-snapshot-master");
      SnapshotVariant chosen = variant.variant();
      Lifetime.run(
          options.stopWithStdin(), lifetime -> HistoricMaster.start(settings, chosen, lifetime));
      return 0;
    }
  }
}
