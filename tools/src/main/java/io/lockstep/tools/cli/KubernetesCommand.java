package io.lockstep.tools.cli;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.kubernetes.KubernetesApi;
import io.lockstep.tools.kubernetes.LocalBackupStore;
import io.lockstep.tools.kubernetes.NodeMachine;
import io.lockstep.tools.kubernetes.NodeOperator;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code lockstep kubernetes ...}, which only the chart calls. Confined to the main thread. */
@Command(
    name = "kubernetes",
    hidden = true,
    description = "The programs in the pods of the chart lockstep.",
    subcommands = {KubernetesCommand.RunMachine.class, KubernetesCommand.RunSteward.class},
    footer = {"", "Example: lockstep kubernetes steward"})
final class KubernetesCommand extends CommandGroup {
  KubernetesCommand() {
    super("program");
  }

  private static void log(String line) {
    System.err.println(Instant.now().truncatedTo(ChronoUnit.SECONDS) + " " + Words.oneLine(line));
  }

  /** Confined to the main thread. */
  @Command(
      name = "machine",
      description = "Runs this node as a machine of the cluster.",
      footer = {"", "Example: lockstep kubernetes machine --disk /mnt/a"})
  static final class RunMachine implements Callable<Integer> {
    @Option(
        names = "--disk",
        paramLabel = "DIR[:CLASS]",
        description = "where a disk for data is mounted")
    private List<Path> disks = new ArrayList<>();

    @Option(
        names = "--backup-dir",
        paramLabel = "DIR",
        defaultValue = "metadata-backups",
        description = "where metadata backups are kept")
    private Path place;

    @Option(
        names = "--backup-hours",
        paramLabel = "N",
        defaultValue = "6",
        description = "hours between metadata backups (default: ${DEFAULT-VALUE})")
    private int hours;

    @Option(
        names = "--backup-keep",
        paramLabel = "N",
        defaultValue = "0",
        description = "how many metadata backups to keep (default: 0, which makes none)")
    private int keep;

    @Override
    public Integer call() throws UserError, IOException, InterruptedException {
      Bounds.within("--backup-hours", hours, 1, 10_000);
      Bounds.within("--backup-keep", keep, 0, 10_000);
      LocalBackupStore backups = new LocalBackupStore(place, Duration.ofHours(hours), keep);
      new NodeMachine(new KubernetesApi(), disks, backups, KubernetesCommand::log).run();
      return 0;
    }
  }

  /** Confined to the main thread. */
  @Command(
      name = "steward",
      description = "Upgrades, drains and replaces one machine at a time.",
      footer = {"", "Example: lockstep kubernetes steward"})
  static final class RunSteward implements Callable<Integer> {
    @Override
    public Integer call() throws UserError, IOException, InterruptedException {
      new NodeOperator(new KubernetesApi(), KubernetesCommand::log).run();
      return 0;
    }
  }
}
