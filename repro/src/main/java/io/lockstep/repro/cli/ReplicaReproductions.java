package io.lockstep.repro.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Outcome;
import io.lockstep.repro.CrashLoopReport;
import io.lockstep.repro.CrashLoopRepro;
import io.lockstep.repro.CrashMoment;
import io.lockstep.repro.CreateVerifyRepro;
import io.lockstep.repro.HistoricStorage;
import io.lockstep.repro.ReplicaVariant;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.DaemonOptions;
import io.lockstep.tools.cli.options.LoadOptions;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.config.StorageSettings;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.stress.FsyncedWriter;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The two bugs of Longhorn in {@code lockstep repro}. Confined to the main thread. */
final class ReplicaReproductions {
  private static final int THREADS_MAX = 64;
  private static final int ROUNDS_MAX = 1_000_000;

  private ReplicaReproductions() {}

  /** {@code --variant}. Confined to its command. */
  static final class Variant {
    @Option(
        names = "--variant",
        paramLabel = "NAME",
        defaultValue = "lockstep",
        description = "longhorn-before: Longhorn before its fix; lockstep: ours (default)")
    private String name;

    ReplicaVariant variant() throws UserError {
      return ReplicaVariant.named(name)
          .orElseThrow(() ->
              UserError.misuse("--variant is \"%s\", expected longhorn-before or lockstep", name));
    }
  }

  /** {@code lockstep repro create-verify}. */
  @Command(
      name = "create-verify",
      description = {
        "A background check that deletes a replica while it is being created.",
        "Threads create and delete volumes, while the storage daemon compares its records with "
            + "its disk all the time.",
        "Exit code 0: nothing violated; 1: violated, or INCONCLUSIVE; 2: misuse. The "
            + "last line is the verdict."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro create-verify --variant longhorn-before"})
  static final class CreateVerify implements Callable<Integer> {
    @Mixin private Variant variant;
    @Mixin private LoadOptions load;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      CreateVerifyRepro.Options options =
          new CreateVerifyRepro.Options(
              variant.variant(), load.threads(1, THREADS_MAX), load.durationNs());
      CreateVerifyRepro.Report report =
          WatchedRun.watch(
              output,
              options.durationNs(),
              this::print,
              (onStep, onReport) ->
                  new CreateVerifyRepro(options, LocalCluster.launcher(), onStep).run(onReport));
      return report.isGood() ? 0 : ExitCodes.FAILED;
    }

    private void print(CreateVerifyRepro.Report report) {
      Table table =
          new Table("VARIANT", "CREATED", "CHECKS", "DURING A CREATION", "LOST", "REFUSED");
      table.row(
          report.variant(),
          report.created(),
          report.checks(),
          report.overlapped(),
          report.lost(),
          report.refused());
      output.print(report, table);
      List<String> details = report.first().isEmpty() ? List.of() : List.of(report.first());
      conclude(output, details, report.verdict());
    }
  }

  /** {@code lockstep repro crash-loop}. */
  @Command(
      name = "crash-loop",
      description = {
        "A volume that never comes back after a crash, because memory and disk disagree.",
        "A storage daemon is killed again and again: idle, while programs write, in a snapshot, "
            + "while it is rebuilt, and while it starts.",
        "The daemon has the only replica of one volume, and one of the three replicas of another."
            + " Each round waits until all replicas are in step, and compares everything that was"
            + " fsynced.",
        "Exit code 0: nothing violated; 1: violated, or INCONCLUSIVE; 2: misuse. The "
            + "last line is the verdict."
      },
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro crash-loop --variant longhorn-before"})
  static final class CrashLoop implements Callable<Integer> {
    @Mixin private Variant variant;
    @Mixin private OutputOptions output;

    @Option(
        names = "--rounds",
        paramLabel = "N",
        defaultValue = "10",
        description = "number of rounds (default: ${DEFAULT-VALUE})")
    private int rounds;

    @Option(
        names = "--seed",
        paramLabel = "N",
        description = "seed for the random moments of the kills (default: a new one each time)")
    private Long seed;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      long chosen = seed == null ? ThreadLocalRandom.current().nextInt(1_000_000) : seed;
      CrashLoopRepro.Options options =
          new CrashLoopRepro.Options(
              variant.variant(), Bounds.within("--rounds", rounds, 1, ROUNDS_MAX), chosen);
      CrashLoopReport report =
          WatchedRun.watch(
              output,
              0,
              this::print,
              (onStep, onReport) ->
                  new CrashLoopRepro(options, LocalCluster.launcher(), onStep).run(onReport));
      return report.isGood() ? 0 : ExitCodes.FAILED;
    }

    private void print(CrashLoopReport report) {
      Table table = new Table("KILLED", "ROUNDS", "HEALTHY AFTER", "AT MOST");
      for (CrashMoment moment : CrashMoment.values()) {
        long count = report.count(moment);
        if (count > 0) {
          table.row(
              moment, count, seconds(report.medianMs(moment)), seconds(report.longestMs(moment)));
        }
      }
      if (report.fatal() != null) {
        table.row(report.fatal(), 1, "never", "never");
      }
      output.print(report, table);
      conclude(output, report.details(), report.verdict());
    }

    private static String seconds(long ms) {
      return String.format(Locale.ROOT, "%.1f s", ms / 1000.0);
    }
  }

  /** Prints the details and, as the last line, the verdict. */
  private static void conclude(OutputOptions output, List<String> details, String verdict) {
    if (!output.isJson()) {
      PrintWriter out = output.out();
      details.forEach(out::println);
      out.println(verdict);
      out.flush();
    }
  }

  /** A storage daemon of these reproductions. */
  @Command(
      name = "repro-storage",
      hidden = true,
      description = "A storage daemon with the variant's decisions; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro crash-loop"})
  static final class Storage implements Callable<Integer> {
    @Mixin private DaemonOptions options;
    @Mixin private Variant variant;

    @Option(names = "--masters", required = true, description = "masters of the cluster")
    private String masters;

    @Option(names = "--report", description = "what its replica check saw, again and again")
    private Path report;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      StorageSettings settings =
          StorageSettings.from(options.entries("repro-storage").override("masters", masters));
      ReplicaVariant chosen = variant.variant();
      Lifetime.run(
          options.stopWithStdin(),
          lifetime -> HistoricStorage.start(settings, chosen, report, lifetime));
      return 0;
    }
  }

  /** The program that writes in {@code crash-loop}. */
  @Command(
      name = "repro-writer",
      hidden = true,
      description = "Writes files with an fsync after each block; started by lockstep repro.",
      mixinStandardHelpOptions = true,
      footer = {"", "Example: lockstep repro crash-loop"})
  static final class Writer implements Callable<Integer> {
    private static final int BLOCKS = 64;

    @Parameters(paramLabel = "FILE", arity = "1..*")
    private List<Path> files = List.of();

    @Override
    public Integer call() throws IOException {
      BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      new FsyncedWriter(files, BLOCKS).serve(commands, System.out);
      return 0;
    }
  }
}
