package io.lockstep.tools.cli.options;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** The options that say which cluster a command uses. Confined to its command. */
public final class ClusterOptions {
  /** The time-out for questions that the master answers from memory. */
  public static final long ASK_NS = TimeUnit.SECONDS.toNanos(8);

  @Spec(Spec.Target.MIXEE)
  private CommandSpec command;

  @Option(
      names = "--master",
      preprocessor = RepeatableOption.class,
      paramLabel = "HOST:PORT[,HOST:PORT...]",
      description =
          "addresses of the cluster's masters (default: from --dir, else LOCKSTEP_MASTER, else from"
              + " the quickstart or machine that you started last)")
  private String master;

  @Option(
      names = "--dir",
      preprocessor = RepeatableOption.class,
      paramLabel = "DIR",
      description = "use the cluster of the quickstart or machine that has this directory")
  private Path directory;

  @Option(
      names = "--secret-file",
      preprocessor = RepeatableOption.class,
      paramLabel = "FILE",
      description =
          "file with the cluster's secret or this machine's certificate (default: from --dir if"
              + " that is given without --master, else LOCKSTEP_SECRET_FILE, else that of the quickstart"
              + " or machine)")
  private Path secretFile;

  public AdminConnection connect() throws UserError {
    return connect(find());
  }

  /** Connects only for {@link AdminConnection#note}. */
  public void note(String kind, String text) throws UserError {
    try (AdminConnection connection = AdminConnection.open(find())) {
      connection.note(kind, "", text);
    }
  }

  /** Connects for a destructive command, which must name its cluster if there are several. */
  public AdminConnection connectToDestroy() throws UserError {
    return connect(find(true));
  }

  /** Fails with the next step if no master answers: soon if none runs, else after a while. */
  public AdminConnection connect(ClusterAddress address) throws UserError {
    AdminConnection connection = AdminConnection.open(address);
    ProcessState state = Probe.masters(connection, address.masters(), ASK_NS);
    if (state != ProcessState.RUNNING) {
      connection.close();
      String masters = String.join(",", address.masters());
      String problem = state == ProcessState.DEAD ? "no master runs at " : "no master answers at ";
      throw UserError.failed(
          "%s%s%s; %s",
          problem, masters, whyEnded(address), NextStep.forMaster(state, masters, directory));
    }
    return connection;
  }

  /** The reason that a master of this machine has left, as a clause; or empty. */
  private String whyEnded(ClusterAddress address) throws UserError {
    try {
      Optional<ClusterDirectory> here = local(address);
      for (String role : here.map(ClusterDirectory::masters).orElse(List.of())) {
        Optional<DownReason> reason =
            here.get().whyEnded(role).filter(left -> left.getKind() != DownReason.Kind.STOPPED);
        if (reason.isPresent()) {
          return "; " + role + " has ended: " + reason.get().getText() + "; mend that first";
        }
      }
    } catch (IOException _) {
      // That no master answers matters more.
    }
    return "";
  }

  public ClusterAddress find() throws UserError {
    return find(false);
  }

  /** The same for a destructive command, as in {@link #connectToDestroy}. */
  public ClusterAddress findToDestroy() throws UserError {
    return find(true);
  }

  /**
   * @param masters those that an argument names; they win over the options. Empty = none
   */
  ClusterAddress find(List<String> masters) throws UserError {
    if (masters.isEmpty()) {
      return find();
    }
    String named = String.join(",", masters);
    return ClusterAddress.find(
        new ClusterAddress.Hints(named, directory, secretFile), System.getenv());
  }

  /** The directory of this machine's processes that belong to these masters, if there is one. */
  public Optional<ClusterDirectory> local(ClusterAddress address) throws UserError {
    return NextStep.local(String.join(",", address.masters()), directory);
  }

  /** The directory that {@code --dir} names. */
  public Optional<Path> namedDirectory() {
    return Optional.ofNullable(directory);
  }

  /** The options that were given, for a command that is advised. Each begins with a space. */
  public String words() {
    return (master == null ? "" : " --master " + Shell.quote(master))
        + (directory == null ? "" : " --dir " + Shell.quote(directory))
        + (secretFile == null ? "" : " --secret-file " + Shell.quote(secretFile));
  }

  /** Falls back to stderr, because options nested in options have no command line. */
  private PrintWriter err() {
    CommandLine line = command.commandLine();
    return line == null ? new PrintWriter(System.err, true, UTF_8) : line.getErr();
  }

  private ClusterAddress find(boolean destroys) throws UserError {
    ClusterAddress.Hints hints = new ClusterAddress.Hints(master, directory, secretFile);
    if (!ClusterAddress.isNamed(hints, System.getenv())) {
      ClusterChoice.latest(err(), destroys);
    }
    return ClusterAddress.find(hints, System.getenv());
  }
}
