package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterChoice;
import io.lockstep.tools.cli.options.DatabaseCacheOption;
import io.lockstep.tools.cli.options.MetricsOption;
import io.lockstep.tools.cli.options.RepeatableOption;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.ProcessTable;
import io.lockstep.tools.cli.output.Steps;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.quickstart.Quickstart;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParentCommand;
import picocli.CommandLine.Spec;

/** {@code lockstep quickstart}. Confined to the main thread. */
@Command(
    name = "quickstart",
    description = {
      "Runs a whole cluster on this machine, and mounts a volume.",
      "Starts a master, three storage daemons, and a mount of the volume demo. If you run it"
          + " again, it starts only the processes that are not running."
    },
    subcommands = {QuickstartCommand.Status.class, QuickstartCommand.Stop.class},
    footer = {"", "Example: lockstep quickstart --dir /srv/try --mount /mnt/try"})
final class QuickstartCommand implements Callable<Integer> {
  @Mixin private DirectoryOption where;
  @Mixin private OutputOptions output;
  @Mixin private MetricsOption metrics;
  @Mixin private DatabaseCacheOption cache;

  @Option(
      names = "--mount",
      paramLabel = "DIR",
      description = "where to mount the volume; remembered for later runs (default: ~/lockstep)")
  private Path mountPoint;

  @Option(
      names = "--masters",
      paramLabel = "N",
      description =
          "run 1, 3 or 5 masters; later runs keep the number, and can only raise it (default: 1)")
  private int masters;

  /** Chooses the quickstart, by the same rule as every other command. */
  static final class DirectoryOption {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    @Option(
        names = "--dir",
        preprocessor = RepeatableOption.class,
        paramLabel = "DIR",
        description =
            "the directory with the quickstart's data and logs (default: that of the cluster that you"
                + " started last and have not stopped, else ~/.lockstep/quickstart)")
    private Path directory;

    /** The same for a subcommand: {@code --dir} may also stand before it. */
    ClusterDirectory directory(boolean ends, QuickstartCommand parent) throws UserError {
      return directory == null && parent.where.directory != null
          ? parent.where.directory(ends)
          : directory(ends);
    }

    ClusterDirectory directory(boolean ends) throws UserError {
      if (directory != null) {
        return new ClusterDirectory(directory);
      }
      return ClusterChoice.latest(command.commandLine().getErr(), ends).orElseGet(this::usual);
    }

    private ClusterDirectory usual() {
      return new ClusterDirectory(ClusterDirectory.state().resolve("quickstart"));
    }
  }

  @Override
  public Integer call() throws UserError, IOException, Outcome {
    Consumer<String> progress = Steps.printedTo(output.err());
    ClusterDirectory directory = where.directory(false);
    if (masters < 0 || masters > ClusterDirectory.MASTERS_MAX || masters == 2 || masters == 4) {
      throw UserError.misuse("--masters is %d, expected 1, 3 or 5", masters);
    }
    int before = directory.masters().size();
    if (masters != 0 && masters < before) {
      throw UserError.misuse(
          "--masters is %d, but this quickstart has %d, and keeps them", masters, before);
    }
    metrics.keepIn(directory);
    cache.keepIn(directory);
    LocalCluster cluster = new LocalCluster(directory, LocalCluster.launcher(), false, Map.of());
    new Quickstart(cluster, progress).start(mountPoint(directory), masters);
    List<LocalProcesses.Row> rows = new LocalProcesses(cluster, _ -> {}).statusAfterStart();
    boolean well = rows.stream().allMatch(LocalProcesses.Row::isWell);
    progress.accept(well ? "ready" : "started, but not all of it answers");
    int exitCode = ProcessTable.print(output, rows);
    if (well && !output.isJson()) {
      nextThings(output.out(), rows, directory);
    }
    return exitCode;
  }

  private Path mountPoint(ClusterDirectory directory) throws IOException {
    if (mountPoint != null) {
      return mountPoint;
    }
    Optional<Path> before = directory.mountPoint();
    return before.orElse(ClusterDirectory.home().resolve("lockstep"));
  }

  private static void nextThings(
      PrintWriter out, List<LocalProcesses.Row> rows, ClusterDirectory directory) {
    String mount = rows.getLast().address();
    String lockstep = Shell.quote(System.getenv().getOrDefault("LOCKSTEP_HOME", ".") + "/lockstep");
    boolean usual = directory.top().equals(ClusterDirectory.state().resolve("quickstart"));
    String at = usual ? "" : " --dir " + Shell.quote(directory.top());
    LocalProcesses.Row victim = rows.get(rows.size() - 3);
    out.println();
    new Table("Things to try:", "")
        .row("  " + lockstep + " console" + at, "# shows the cluster in a browser")
        .row(
            "  cp -r /usr/share/common-licenses " + Shell.quote(mount), "# files on three replicas")
        .row("  kill -9 " + victim.pid(), "# " + victim.role() + ": work goes on with the others")
        .row(
            "  " + lockstep + " quickstart" + at + "; " + lockstep + " heal status" + at,
            "# brings it back, and it heals")
        .row("  " + lockstep + " volume check demo" + at, "# compares the three disks")
        .row("Stop with:", "")
        .row("  " + lockstep + " quickstart stop" + at, "# the data stays")
        .print(out);
  }

  @Command(
      name = "status",
      description = {
        "Shows the state of the quickstart's processes.",
        "Exit code 0 if all of them answer. Otherwise it suggests a command that helps, and exits with 1."
      },
      footer = {"", "Example: lockstep quickstart status"})
  static final class Status implements Callable<Integer> {
    @ParentCommand private QuickstartCommand parent;
    @Mixin private DirectoryOption where;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, IOException {
      ClusterDirectory directory = existing(where.directory(false, parent));
      LocalCluster cluster = new LocalCluster(directory, LocalCluster.launcher(), false, Map.of());
      return ProcessTable.print(output, new LocalProcesses(cluster, _ -> {}).status());
    }
  }

  @Command(
      name = "stop",
      description = {
        "Ends the cluster's processes. The data stays.",
        "It first unmounts all mounts of the cluster on this machine, even those in use. It"
            + " reports these, and their programs get errors from then on."
      },
      footer = {"", "Example: lockstep quickstart stop"})
  static final class Stop implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @ParentCommand private QuickstartCommand parent;
    @Mixin private DirectoryOption where;

    @Override
    public Integer call() throws UserError, IOException {
      ClusterDirectory directory = existing(where.directory(true, parent));
      PrintWriter err = spec.commandLine().getErr();
      new LocalProcesses(
              new LocalCluster(directory, LocalCluster.launcher(), false, Map.of()),
              step -> {
                err.println("lockstep: " + Words.oneLine(step));
                err.flush();
              })
          .stop();
      spec.commandLine()
          .getOut()
          .println("stopped; the data stays in " + Shell.quote(directory.top()));
      spec.commandLine().getOut().flush();
      return 0;
    }
  }

  private static ClusterDirectory existing(ClusterDirectory directory) throws UserError {
    if (!directory.exists()) {
      throw UserError.failed("no quickstart in %s", directory.top());
    }
    return directory;
  }
}
