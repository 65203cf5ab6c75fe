package io.lockstep.tools.cli;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.backup.Backup;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.metadata.store.Replacement;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.KeyOptions;
import io.lockstep.tools.cli.output.Steps;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.tools.machine.KeySearch;
import io.lockstep.tools.machine.MachineFile;
import io.lockstep.tools.machine.MasterReturn;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Peer;
import io.lockstep.wire.identity.Authority;
import io.lockstep.wire.message.IdentityRecord;
import io.lockstep.wire.message.ListMasters;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.LongConsumer;
import me.tongfei.progressbar.ProgressBar;
import me.tongfei.progressbar.ProgressBarBuilder;
import me.tongfei.progressbar.ProgressBarStyle;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep metadata ...}. Confined to the main thread. */
@Command(
    name = "metadata",
    description = {
      "Backs up and restores the masters' metadata.",
      "Metadata is everything but the contents of files: directories, names, owners, sizes, and"
          + " where each file is stored."
    },
    subcommands = {
      MetadataCommand.BackupCommand.class,
      MetadataCommand.RestoreCommand.class,
      MetadataLossCommand.class
    },
    footer = {"", "Example: lockstep metadata backup names.backup"})
final class MetadataCommand extends CommandGroup {
  private static final String STREAM = "-";

  MetadataCommand() {
    super("command");
  }

  /** {@code lockstep metadata backup}. Confined to the main thread. */
  @Command(
      name = "backup",
      description = {
        "Copies the metadata of all volumes from a running master into one file.",
        "The backup has every change that the masters had confirmed before the command began. It"
            + " does not have the contents of files, which the storage daemons keep.",
        "Keep the backup secret: it contains the key that signs the cluster's certificates."
      },
      footer = {"", "Example: lockstep metadata backup - | ssh backup-host 'cat > names.backup'"})
  static final class BackupCommand implements Callable<Integer> {
    private static final Request MASTERS =
        Request.newBuilder().setListMasters(ListMasters.getDefaultInstance()).build();

    @Spec private CommandSpec command;
    @Mixin private ClusterOptions cluster;

    @Parameters(paramLabel = "FILE", description = "a new file for the backup, or - for stdout")
    private String file;

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      if (!file.equals(STREAM) && Files.exists(Path.of(file))) {
        throw UserError.failed("%s is there already: choose another name, or delete it", file);
      }
      long takenNs = SystemClock.INSTANCE.wallTimeNs();
      try (AdminConnection connection = cluster.connect()) {
        ListMastersReply masters = connection.ask(MASTERS, ClusterOptions.ASK_NS).getListMasters();
        Peer source = connection.peer(source(masters));
        long applied =
            Calls.await(source, MASTERS, ClusterOptions.ASK_NS).getListMasters().getApplied();
        Backup backup = Backup.open(source, masters.getCluster(), applied, takenNs);
        if (file.equals(STREAM)) {
          backup.write(System.out, _ -> {});
        } else {
          write(backup, Path.of(file).toAbsolutePath());
          PrintWriter out = command.commandLine().getOut();
          out.println(file + " has the names of all volumes; keep it secret, on another machine");
          out.flush();
        }
        if (masters.getMastersList().stream().anyMatch(MasterRow::getLeads)) {
          connection.note("backup-metadata", "", "back up the metadata");
        }
      }
      return 0;
    }

    /** The leader; if there is none, the master that answered. */
    private String source(ListMastersReply masters) {
      for (MasterRow row : masters.getMastersList()) {
        if (row.getLeads()) {
          return row.getAddress();
        }
      }
      PrintWriter err = command.commandLine().getErr();
      err.println("lockstep: no master leads: the backup may lack the newest changes");
      err.flush();
      return masters.getMastersList().stream()
          .filter(row -> row.getMaster().equals(masters.getSelf()))
          .map(MasterRow::getAddress)
          .findFirst()
          .orElse("");
    }

    private static void write(Backup backup, Path file) throws IOException, Outcome {
      Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
      try (Progress progress = new Progress("backup", backup.sizeBytes());
          FileChannel channel =
              FileChannel.open(
                  temporary,
                  Set.of(
                      StandardOpenOption.CREATE,
                      StandardOpenOption.TRUNCATE_EXISTING,
                      StandardOpenOption.WRITE),
                  PosixFilePermissions.asFileAttribute(
                      PosixFilePermissions.fromString("rw-------")));
          OutputStream out = Channels.newOutputStream(channel)) {
        backup.write(out, progress);
        channel.force(true);
      } catch (IOException | Outcome e) {
        Files.deleteIfExists(temporary);
        throw e;
      }
      DurableFiles.move(temporary, file);
    }
  }

  /** {@code lockstep metadata restore}. Confined to the main thread. */
  @Command(
      name = "restore",
      description = {
        "Creates a master's directory from a backup, when all masters are lost or rolled back.",
        "FILE may also be the directory of a stopped master. To restore that directory in place,"
            + " give it as --data, too; its former content is kept in a subdirectory.",
        "The automatic backups are in the directory metadata-backups of the storage daemons, and"
            + " doctor names the newest. They lack the signing key, which the restore takes from this"
            + " machine's directory.",
        "Afterwards, start a master on the restored directory. Before it serves a volume, it asks"
            + " the storage daemons what has changed since the backup. Files that are newer than the"
            + " backup appear in lost+found."
      },
      footer = {"", "Example: lockstep metadata restore names.backup --data /srv/master"})
  static final class RestoreCommand implements Callable<Integer> {
    @Spec private CommandSpec command;

    @Parameters(
        paramLabel = "FILE",
        description = "the backup, a master's directory, or - for stdin")
    private String file;

    @Option(
        names = "--data",
        paramLabel = "DIR",
        required = true,
        description = "the master's directory; it must be empty, not exist, or be FILE")
    private Path data;

    @Option(
        names = "--new-cluster",
        description =
            "restore as a separate cluster, which the storage daemons of the old one cannot join")
    private boolean newCluster;

    @Option(
        names = "--revoke",
        paramLabel = "NAME",
        split = ",",
        description =
            "keep this client or machine out from the start, even before a storage daemon reports its revocation")
    private List<String> revoked = new ArrayList<>();

    @Option(
        names = "--above",
        paramLabel = "ENTRY",
        description =
            "number new log entries above ENTRY. Needed only if the clock was ahead during an earlier"
                + " restore: the master then stops, and logs the number to use.")
    private long above;

    @Option(
        names = "--accept-damage",
        description =
            "restore metadata that has damaged blocks, as a last resort. The master stops each time that it reads one, so copy the files that you can read to another cluster.")
    private boolean acceptDamage;

    @Mixin private KeyOptions key;

    @Override
    public Integer call() throws IOException, UserError, Outcome {
      // The master of a machine has the name of that machine.
      ClusterDirectory around = new ClusterDirectory(data.resolve(".."));
      boolean ofMachine = around.exists() && around.isMachine();
      String master = ofMachine ? MachineFile.read(around.machineFile()).name() : "";
      for (String name : revoked) {
        if (!Authority.isName(name) || name.equals(master)) {
          throw UserError.misuse(
              "--revoke is \"%s\", expected the name of a client or of another machine", name);
        }
      }
      if (!file.equals(STREAM) && Files.isDirectory(Path.of(file))) {
        restoreDirectory(Path.of(file), master, around);
        return 0;
      }
      try (InputStream in =
          file.equals(STREAM)
              ? System.in
              : new BufferedInputStream(Files.newInputStream(Path.of(file)))) {
        Restore restore = Restore.open(in);
        prepare(restore, around);
        Optional<MasterReturn> server =
            newCluster ? Optional.empty() : MasterReturn.into(data, restore.cluster());
        if (server.isPresent()) {
          server.get().refuseBesideLeader();
        }
        restore.signWith(
            new KeySearch(key.wishes(), restore.cluster(), around, server.isEmpty() ? "" : master));
        long cluster;
        try (Progress progress = new Progress("restore", restore.sizeBytes())) {
          cluster = restore.run(data, master, newCluster, Instant.now(), progress);
        }
        List<String> steps = server.isEmpty() ? List.of() : server.get().finish(restore);
        report(restore, cluster, around);
        steps.forEach(Steps.printedTo(command.commandLine().getErr()));
      }
      return 0;
    }

    private void prepare(Restore restore, ClusterDirectory around) throws UserError {
      if (above < 0 || above > Restoring.SECONDS_MAX * Restoring.PER_SECOND) {
        throw UserError.misuse(
            "--above is %d, expected the entry that the master's log names", above);
      }
      revoked.forEach(restore::revoke);
      if (around.exists()) {
        List<Path> disks = around.storages().stream().map(around::data).toList();
        StoredDaemon.revoked(disks, restore.cluster()).forEach(restore::revoke);
      }
      restore.beginAbove(above);
      if (acceptDamage) {
        restore.acceptDamage();
      }
      if (!newCluster) {
        restore.outlastLeases();
      }
    }

    private void restoreDirectory(Path source, String master, ClusterDirectory around)
        throws IOException, UserError {
      boolean inPlace = Files.exists(data) && Files.isSameFile(source, data);
      if (inPlace && newCluster) {
        throw UserError.misuse("--new-cluster needs another directory than %s for --data", source);
      }
      if (inPlace) {
        Replacement.maybeFinish(data);
      }
      if (MasterDirectory.clusterOf(source) == 0) {
        throw UserError.failed("%s is neither a backup nor the directory of a master", source);
      }
      PrintWriter err = command.commandLine().getErr();
      // This also makes sure that the master does not run.
      try (MasterDirectory stopped = MasterDirectory.open(source, 0, "")) {
        Restore restore =
            Restore.of(
                stopped,
                index ->
                    err.println(
                        "lockstep: warning: the log is damaged; entries from "
                            + index
                            + " on are left out"));
        prepare(restore, around);
        if (inPlace) {
          Path aside = restore.replace(stopped, Instant.now());
          command.commandLine().getOut().println("what this master had is now in " + aside);
          report(restore, stopped.cluster(), around);
        } else {
          report(restore, restore.run(data, master, newCluster, Instant.now(), _ -> {}), around);
        }
      }
    }

    private void report(Restore restore, long cluster, ClusterDirectory around) {
      PrintWriter out = command.commandLine().getOut();
      out.printf(
          Locale.ROOT,
          "%s has the names of %s, for cluster %016x: now start the master%n"
              + "(%s).%n"
              + "If the cluster had other masters, start them in the same way, without a restore: they join this one.%n"
              + "One that still has its former directory first needs: lockstep master repair --force --data DIR%n"
              + "Files that were created since then will be in lost+found of their volume.%n"
              + "A file that was written to since then may be unreadable in snapshots: doctor says in which.%n"
              + "Snapshots that snapshot list shows as restored can only be deleted.%n",
          data,
          restore.taken(),
          cluster,
          startCommand(around));
      out.flush();
      PrintWriter err = command.commandLine().getErr();
      if (restore.identities().isPresent()) {
        whoMayEnter(
                restore.identities().get(),
                around.exists() && around.isMachine() ? " --dir " + Shell.quote(around.top()) : "")
            .forEach(err::println);
      } else if (!revoked.isEmpty()) {
        err.println("lockstep: this cluster has no certificates, so --revoke has done nothing");
      }
      err.flush();
    }

    private String startCommand(ClusterDirectory around) {
      // A master that was started by hand may have its secret beside it, too.
      boolean managed =
          around.exists()
              && data.toAbsolutePath()
                  .normalize()
                  .getFileName()
                  .toString()
                  .startsWith(ClusterDirectory.MASTER);
      return AdviceWriter.program()
          + (managed
              ? (around.isMachine() ? " cluster start" : " quickstart")
                  + " --dir "
                  + Shell.quote(around.top())
              : " master --data " + Shell.quote(data) + ", with its former options");
    }

    private List<String> whoMayEnter(List<IdentityRecord> all, String cluster) {
      List<String> valid = new ArrayList<>();
      List<String> out = new ArrayList<>();
      for (IdentityRecord each : all) {
        (each.getRevokedNs() == 0 ? valid : out)
            .add(each.getName() + (each.getGrantsCount() == 0 ? " (unknown to the backup)" : ""));
      }
      valid.add("all that joined after the backup");
      return List.of(
          "lockstep: certificates that were revoked or replaced after the backup are refused again as soon as a storage daemon at feature level 7 reports them",
          "  let in so far: " + String.join(", ", valid),
          "  shut out: " + (out.isEmpty() ? "nobody" : String.join(", ", out)),
          "  to keep one out from the start: move "
              + Shell.quote(data)
              + " away, and restore again with --revoke NAME",
          "  or, when the master runs: lockstep client revoke NAME --force" + cluster);
    }
  }

  /** A progress bar on a terminal, nothing elsewhere. Confined to its command. */
  private static final class Progress implements LongConsumer, AutoCloseable {
    private final ProgressBar bar;

    Progress(String task, long bytes) {
      bar =
          Terminal.isStderr()
              ? new ProgressBarBuilder()
                  .setTaskName(task)
                  .setInitialMax(bytes)
                  .setUnit(" MiB", 1 << 20)
                  .setStyle(ProgressBarStyle.ASCII)
                  .build()
              : null;
    }

    @Override
    public void accept(long bytes) {
      if (bar != null) {
        bar.stepBy(bytes);
      }
    }

    @Override
    public void close() {
      if (bar != null) {
        bar.close();
      }
    }
  }
}
