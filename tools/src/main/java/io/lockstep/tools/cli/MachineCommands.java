package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.mirror.MirrorRunCommand;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.DatabaseCacheOption;
import io.lockstep.tools.cli.options.IfMissing;
import io.lockstep.tools.cli.options.KeyOptions;
import io.lockstep.tools.cli.options.MetricsOption;
import io.lockstep.tools.cli.options.OwnAddress;
import io.lockstep.tools.cli.options.RepeatableOption;
import io.lockstep.tools.cli.options.TokenSource;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.ProcessTable;
import io.lockstep.tools.cli.output.Steps;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.config.Differences;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.config.ZoneName;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.machine.ClusterReturn;
import io.lockstep.tools.machine.JoinedMachine;
import io.lockstep.tools.machine.KnownMasters;
import io.lockstep.tools.machine.Leaving;
import io.lockstep.tools.machine.Machine;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.machine.MachineMounts;
import io.lockstep.tools.machine.OwnDisks;
import io.lockstep.tools.machine.SystemdUnits;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.message.JoinToken;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands that make this machine part of a cluster of several machines. Immutable. */
final class MachineCommands {
  private static final String IS_MEMBER = "this machine belongs to a cluster already";
  private static final String HOW_TO_CHANGE =
      "correct the command, or change the machine as docs/machines.md describes";

  private MachineCommands() {}

  /** The directory of this machine's processes. Confined to its command. */
  static final class MachineOption {
    @Spec(Spec.Target.MIXEE)
    private CommandSpec command;

    @Option(
        names = "--dir",
        preprocessor = RepeatableOption.class,
        paramLabel = "DIR",
        description =
            "the directory with this machine's settings, data and logs (default: ~/.lockstep/machine,"
                + " or the one given to cluster init or join)")
    private Path directory;

    ClusterDirectory directory() {
      return directory == null ? ClusterDirectory.usualMachine() : new ClusterDirectory(directory);
    }

    /** The directory of a machine that is part of a cluster. */
    ClusterDirectory joined() throws UserError, IOException {
      ClusterDirectory found = directory();
      if (found.hasJoined()) {
        return found;
      }
      List<ClusterDirectory> known = ClusterDirectory.machines();
      if (known.isEmpty()) {
        throw UserError.failed(
            "this machine is part of no cluster (%s is not its directory); lockstep cluster init"
                + " --listen ADDRESS begins one, lockstep join TOKEN joins one",
            found.top());
      }
      if (directory == null && known.size() == 1) {
        return known.getFirst();
      }
      throw UserError.failed(
          "%s is not the directory of this machine: give %s",
          found.top(),
          known.stream()
              .map(each -> "--dir " + Shell.quote(each.top()))
              .collect(Collectors.joining(" or ")));
    }

    Machine machine(ClusterDirectory of) throws UserError {
      return new Machine(cluster(of), progress());
    }

    Leaving leaving(ClusterDirectory of) throws UserError {
      return new Leaving(cluster(of), progress());
    }

    JoinedMachine joinedMachine() throws UserError {
      return new JoinedMachine(cluster(directory()), progress());
    }

    LocalCluster cluster(ClusterDirectory of) throws UserError {
      return new LocalCluster(of, LocalCluster.launcher(), false, Map.of());
    }

    MachineMounts mounts(ClusterDirectory of) throws UserError {
      return new MachineMounts(cluster(of), progress());
    }

    /**
     * Starts the daemons, and then the mounts, which come even if a daemon fails or has to wait.
     * Prints the processes, or what they wait for, and returns the exit code.
     */
    int start(ClusterDirectory of, OutputOptions output) throws IOException, UserError {
      try {
        machine(of).start();
      } catch (UserError e) {
        mounts(of).startLater();
        throw e;
      }
      Optional<String> advice = machine(of).migrationAdvice();
      if (advice.isPresent()) {
        mounts(of).startLater();
        progress().accept("the daemons have started, and wait: " + advice.get());
        return 0;
      }
      mounts(of).start();
      return ProcessTable.print(
          output, new LocalProcesses(cluster(of), _ -> {}).statusAfterStart());
    }

    void maybeAdviseBoot() throws IOException, UserError {
      SystemdUnits.advice(directory().top()).ifPresent(command.commandLine().getErr()::println);
      command.commandLine().getErr().flush();
    }

    Consumer<String> progress() {
      return Steps.printedTo(command.commandLine().getErr());
    }
  }

  /** What a machine is called and where it listens. Confined to its command. */
  static final class SelfOptions {
    @Option(
        names = "--machine",
        paramLabel = "NAME",
        description = "name of this machine, which cannot be changed later (default: its address)")
    private String name;

    @Option(
        names = "--port",
        paramLabel = "PORT",
        defaultValue = "" + HostPort.MASTER_PORT,
        description =
            "port of this machine's master; its storage daemons use the following ports (default: ${DEFAULT-VALUE})")
    private int port;

    @Option(
        names = "--disk",
        paramLabel = "DIR[:CLASS]",
        description =
            "mount point of a disk for data, with an optional class such as ssd; repeat for each disk"
                + " (default: keep the data in --dir)")
    private List<Path> disks = new ArrayList<>();

    @Option(
        names = "--zone",
        paramLabel = "ZONE",
        description = "this machine's rack, room or site; replicas are spread over the zones")
    private String zone = "none";

    MachineFile file(String listen) throws UserError {
      Bounds.within("--port", port, 1, 65_535 - Math.max(1, disks.size()));
      return MachineFile.of(name, listen, port).inZone(ZoneName.parse(zone));
    }

    /** How a machine that has joined differs from the options that were typed. */
    Differences compare(String listen, MachineOption where, IfMissing typed)
        throws UserError, IOException {
      MachineFile is = MachineFile.read(where.directory().machineFile());
      MachineFile asked = file(listen == null ? is.listen() : listen);
      Differences differences = new Differences();
      differences.compare("--listen", is.listen(), asked.listen());
      if (name != null) {
        differences.compare("--machine", is.name(), name);
      }
      if (typed.compares("--port")) {
        differences.compare("--port", is.port(), port);
      }
      if (typed.compares("--zone")) {
        differences.compare("--zone", is.zone(), asked.zone());
      }
      if (typed.compares("--disk") || typed.compares("--no-disk")) {
        new OwnDisks(where.directory()).compare(disks, differences);
      }
      return differences;
    }
  }

  /** {@code lockstep cluster init}. Confined to the main thread. */
  @Command(
      name = "init",
      description = {
        "Creates a cluster of several machines, with this one as the first.",
        "Starts a master and the storage daemons here, and prints a join command that two more"
            + " machines can use within 24 hours."
      },
      footer = {"", "Example: lockstep cluster init --listen 10.0.0.1"})
  static final class Init implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private MachineOption where;
    @Mixin private SelfOptions self;
    @Mixin private MetricsOption metrics;
    @Mixin private DatabaseCacheOption cache;

    @Option(
        names = "--listen",
        paramLabel = "ADDRESS",
        required = true,
        description = "the address or host name at which the other machines reach this one")
    private String listen;

    @Option(
        names = "--restore",
        paramLabel = "BACKUP",
        description =
            "bring back the cluster of this metadata backup, after all its servers were reinstalled")
    private Path backup;

    @Mixin private KeyOptions key;
    @Mixin private IfMissing ifMissing;

    @Override
    public Integer call() throws UserError, IOException, Outcome {
      if (backup == null && key.isGiven()) {
        throw UserError.misuse("--signing-key and --new-authority need --restore BACKUP");
      }
      if (ifMissing.isGiven() && where.directory().hasJoined()) {
        Differences differences = self.compare(listen, where, ifMissing);
        where.joinedMachine().compareKind("", differences);
        metrics.compare(where.directory(), differences);
        cache.compare(where.directory(), differences);
        differences.refuse(IS_MEMBER, HOW_TO_CHANGE);
        return ifMissing.report(where.joinedMachine().complete(1));
      }
      Machine machine = where.machine(where.directory());
      metrics.keepIfNew(where.directory());
      cache.keepIfNew(where.directory());
      if (backup == null) {
        machine.init(self.file(listen), self.disks, () -> invite(machine));
      } else {
        try (InputStream in = new BufferedInputStream(Files.newInputStream(backup))) {
          new ClusterReturn(where.cluster(where.directory()), where.progress())
              .run(Restore.open(in), self.file(listen), self.disks, key.wishes());
        }
        try {
          where.cluster(where.directory()).repeatWhileSlow(() -> invite(machine));
        } catch (Outcome e) {
          throw UserError.failed(
              "the cluster is restored, but made no token: %s; next: lockstep cluster token",
              e.getMessage());
        }
      }
      return ifMissing.report(true);
    }

    /** The output of a script goes into logs, where no token belongs. */
    private void invite(Machine machine) throws UserError, IOException, Outcome {
      JoinToken token = ifMissing.isGiven() ? null : machine.token(2, Duration.ofDays(1));
      where.maybeAdviseBoot();
      if (token != null) {
        print(spec, token);
      }
    }
  }

  private static void print(CommandSpec spec, JoinToken token) {
    spec.commandLine().getOut().println(TokenText.command(token));
    spec.commandLine().getOut().flush();
  }

  /** {@code lockstep cluster token}. Confined to the main thread. */
  @Command(
      name = "token",
      description = {
        "Prints a join command with a new token, to run on another machine.",
        "Keep the token secret: a machine that joins with it can read and change everything in the cluster."
      },
      footer = {"", "Example: lockstep cluster token --uses 5 --hours 1"})
  static final class Invitation implements Callable<Integer> {
    private static final Quantity HOURS = Quantity.millis("1min", "365d").withBareUnit("h");

    @Spec private CommandSpec spec;
    @Mixin private MachineOption where;
    @Mixin private OutputOptions output;

    @Option(
        names = "--uses",
        paramLabel = "N",
        defaultValue = "1",
        description = "how many machines may join with the token (default: ${DEFAULT-VALUE})")
    private int uses;

    @Option(
        names = "--hours",
        paramLabel = "TIME",
        defaultValue = "24",
        description =
            "how long the token is valid, at most 30 days (default: ${DEFAULT-VALUE} hours)")
    private String hours;

    /** What JSON shows. Immutable. */
    record TokenView(String token, String command, int uses) {}

    @Override
    public Integer call() throws UserError, IOException, Outcome {
      Bounds.within("--uses", uses, 1, 10_000);
      Duration life = Duration.ofMillis(HOURS.parse("--hours", hours));
      Machine machine = where.machine(where.joined());
      JoinToken token = machine.token(uses, life);
      if (output.isJson()) {
        output.print(new TokenView(TokenText.of(token), TokenText.command(token), uses));
      } else {
        print(spec, token);
      }
      return 0;
    }
  }

  /** {@code lockstep join}. Confined to the main thread. */
  @Command(
      name = "join",
      description = {
        "Makes this machine part of a cluster.",
        "Starts a storage daemon for each disk, and a master if the cluster has fewer than"
            + " --masters. If the cluster then has disks on three machines and no volume, it creates the"
            + " volume demo. If the command is interrupted, run it again.",
        "A disk with data of this cluster, as after a reinstall, brings its replicas back.",
        "With a token from client add, it starts nothing, and only lets this machine mount volumes."
      },
      footer = {"", "Example: lockstep join TOKEN   (lockstep cluster token prints the line)"})
  static final class Join implements Callable<Integer> {
    @Mixin private MachineOption where;
    @Mixin private SelfOptions self;
    @Mixin private OutputOptions output;
    @Mixin private MetricsOption metrics;
    @Mixin private DatabaseCacheOption cache;

    @Mixin private TokenSource token;
    @Mixin private IfMissing ifMissing;

    @Option(
        names = "--listen",
        paramLabel = "ADDRESS",
        description =
            "the address or host name at which the other machines reach this one (default: the"
                + " address from which it connects to the master)")
    private String listen;

    @Option(
        names = "--masters",
        paramLabel = "N",
        defaultValue = "3",
        description = "how many masters the cluster should have (default: ${DEFAULT-VALUE})")
    private int masters;

    @Option(
        names = "--no-disk",
        description = "this machine stores no files, and only runs a master")
    private boolean noDisk;

    @Override
    public Integer call() throws UserError, IOException, Outcome {
      if (noDisk && !self.disks.isEmpty()) {
        throw UserError.misuse("--no-disk contradicts --disk; leave one of them out");
      }
      Bounds.within("--masters", masters, 1, ClusterDirectory.MASTERS_MAX);
      Optional<JoinToken> given = token.read();
      if (ifMissing.isGiven() && where.directory().hasJoined()) {
        refuseDifferences(given);
        if (given.isEmpty() || !where.joinedMachine().isRefusedClient()) {
          return ifMissing.report(where.joinedMachine().complete(masters), output);
        }
      }
      JoinToken parsed = given.orElseThrow(token::missing);
      String address = listen == null ? OwnAddress.towards(parsed.getMastersList()) : listen;
      ClusterDirectory directory = where.directory();
      metrics.keepIfNew(directory);
      cache.keepIfNew(directory);
      if (noDisk) {
        where.machine(directory).joinWithoutDisk(parsed, self.file(address), masters);
      } else {
        where.machine(directory).join(parsed, self.file(address), masters, self.disks);
      }
      if (ifMissing.isGiven()) {
        where.joinedMachine().complete(masters);
        return ifMissing.report(true, output);
      }
      if (!parsed.getName().isEmpty()) {
        output.err().println("this machine may mount volumes now: lockstep mount VOLUME DIR");
        output.err().flush();
        return 0;
      }
      where.maybeAdviseBoot();
      return ProcessTable.print(
          output, new LocalProcesses(where.cluster(directory), _ -> {}).statusAfterStart());
    }

    private void refuseDifferences(Optional<JoinToken> given) throws UserError, IOException {
      ClusterDirectory directory = where.directory();
      Differences differences = self.compare(listen, where, ifMissing);
      if (given.isPresent()) {
        where.joinedMachine().compareToken(given.get(), differences);
      }
      if (ifMissing.compares("--masters") && Files.exists(directory.wantedMastersFile())) {
        differences.compare("--masters", new KnownMasters(directory).wanted(), masters);
      }
      metrics.compare(directory, differences);
      cache.compare(directory, differences);
      differences.refuse(IS_MEMBER, HOW_TO_CHANGE);
    }
  }

  /** {@code lockstep cluster start}. Confined to the main thread. */
  @Command(
      name = "start",
      description = {
        "Starts the processes of this machine, for example after a reboot.",
        "It mounts again what cluster stop has unmounted.",
        "It creates a master here if this machine has lost its master's directory, or has no"
            + " master while the cluster has too few.",
        "If the machine's address has changed, give the new one with --listen."
      },
      footer = {"", "Example: lockstep cluster start"})
  static final class Start implements Callable<Integer> {
    @Mixin private MachineOption where;
    @Mixin private OutputOptions output;
    @Mixin private MetricsOption metrics;
    @Mixin private DatabaseCacheOption cache;

    @Option(
        names = "--listen",
        paramLabel = "ADDRESS",
        description = "the new address of this machine (default: unchanged)")
    private String listen;

    @Option(
        names = "--masters",
        paramLabel = "HOST:PORT[,HOST:PORT...]",
        description =
            "the current addresses of the masters; needed if several of them have changed, or that of"
                + " the only master")
    private String masters;

    @Override
    public Integer call() throws UserError, IOException, Outcome {
      ClusterDirectory directory = where.joined();
      Machine machine = where.machine(directory);
      metrics.keepIn(directory);
      cache.keepIn(directory);
      machine.move(
          listen, masters == null ? List.of() : ClusterAddress.addresses("--masters", masters));
      if (machine.isClient()) {
        directory.becomeLatest();
        where.mounts(directory).start();
        return 0;
      }
      return where.start(directory, output);
    }
  }

  /** {@code lockstep cluster restart}. Confined to the main thread. */
  @Command(
      name = "restart",
      description = {
        "Restarts the master and the storage daemons of this machine, for example after an upgrade.",
        "Mounts stay, and their programs wait if they need these daemons."
      },
      footer = {"", "Example: lockstep cluster restart"})
  static final class Restart implements Callable<Integer> {
    @Mixin private MachineOption where;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, IOException {
      ClusterDirectory directory = where.joined();
      Machine machine = where.machine(directory);
      if (machine.isClient()) {
        where
            .progress()
            .accept(
                "this machine is a client, and has no daemons; to restart a mount, unmount and mount it");
        return 0;
      }
      LocalCluster cluster = where.cluster(directory);
      for (String role : directory.roles()) {
        if (cluster.live(role).isPresent() && Files.notExists(directory.errorFile(role))) {
          throw UserError.failed(
              "a service manager runs the %s; next: systemctl restart lockstep-master 'lockstep-storage*' 'lockstep-mirror*'",
              role);
        }
      }
      where.progress().accept("stopping the daemons");
      cluster.stop(directory.roles());
      return where.start(directory, output);
    }
  }

  /** {@code lockstep cluster enable}. Confined to the main thread. */
  @Command(
      name = "enable",
      description = {
        "Lets systemd run the daemons of this machine, now and at each boot.",
        "Run it as root, from the .deb or an unpacked .tar.gz, whose units it installs. The daemons"
            + " restart once, and volumes stay mounted."
      },
      footer = {"", "Example: lockstep cluster enable"})
  static final class Enable implements Callable<Integer> {
    @Mixin private MachineOption where;

    @Override
    public Integer call() throws UserError, IOException, InterruptedException {
      ClusterDirectory directory = where.joined();
      if (where.machine(directory).isClient()) {
        throw UserError.failed(
            "this machine is a client and has no daemons: run this command on a server of the cluster; to mount at boot, use /etc/fstab");
      }
      new SystemdUnits(where.cluster(directory), where.progress()).enable();
      return 0;
    }
  }

  /** {@code lockstep cluster run}. Confined to the main thread. */
  @Command(
      name = "run",
      description = {
        "Runs one process of this machine in the foreground, until SIGTERM.",
        "The units for systemd use it in place of cluster start."
      },
      footer = {"", "Example: lockstep cluster run storage"})
  static final class Run implements Callable<Integer> {
    @Mixin private MachineOption where;

    @Parameters(
        paramLabel = "ROLE",
        description =
            "master, storage, storage-N for disk N, or mirror. The role mounts runs no daemon, but restores"
                + " the mounts that cluster stop has unmounted.")
    private String role;

    @Override
    public Integer call() throws UserError, IOException, Outcome, InterruptedException {
      if (role.equals("mounts")) {
        where.mounts(where.joined()).startWithCluster();
        return 0;
      }
      String[] options = where.machine(where.joined()).adopt(role).toArray(String[]::new);
      return switch (role) {
        case ClusterDirectory.MASTER ->
            CommandLine.populateCommand(new MasterCommand(), options).call();
        case ClusterDirectory.MIRROR ->
            CommandLine.populateCommand(new MirrorRunCommand(), options).call();
        default -> CommandLine.populateCommand(new StorageCommand(), options).call();
      };
    }
  }

  /** {@code lockstep cluster stop}. Confined to the main thread. */
  @Command(
      name = "stop",
      description = {
        "Unmounts the volumes on this machine and ends its processes. The data stays.",
        "The other machines go on. The next start mounts the volumes again."
      },
      footer = {"", "Example: lockstep cluster stop"})
  static final class Stop implements Callable<Integer> {
    @Mixin private MachineOption where;

    @Override
    public Integer call() throws UserError, IOException {
      ClusterDirectory directory = where.joined();
      where.mounts(directory).stop();
      new LocalProcesses(where.cluster(directory), where.progress()).stop();
      if (!directory.isClient() && where.leaving(directory).isAlone()) {
        where.progress().accept("the cluster and its data stay; " + KnownMasters.DISSOLVE);
      }
      return 0;
    }
  }
}
