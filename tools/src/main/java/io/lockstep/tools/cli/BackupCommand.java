package io.lockstep.tools.cli;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.IoReason;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.backup.BackupJob;
import io.lockstep.tools.backup.BackupRun;
import io.lockstep.tools.backup.ClusterAccess;
import io.lockstep.tools.backup.JobSchedule;
import io.lockstep.tools.backup.Messages;
import io.lockstep.tools.backup.PathRestore;
import io.lockstep.tools.backup.Repository;
import io.lockstep.tools.backup.StoredBackup;
import io.lockstep.tools.backup.Target;
import io.lockstep.tools.backup.VolumeRestore;
import io.lockstep.tools.cli.options.Bounds;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.DiskClassOption;
import io.lockstep.tools.cli.options.SegmentSizeOption;
import io.lockstep.tools.cli.options.TargetOptions;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.ExitCodes;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.tools.config.Entries;
import io.lockstep.wire.message.NoteBackup;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code lockstep backup ...}. Confined to the main thread. */
@Command(
    name = "backup",
    description = {
      "Backs up volumes outside the cluster, and restores them.",
      "restic stores the backups, encrypted and incremental, in a target: a directory or an S3 bucket."
    },
    subcommands = {
      BackupCommand.Create.class,
      BackupCommand.ListAll.class,
      BackupCommand.Check.class,
      BackupCommand.Restore.class,
      BackupCommand.Run.class,
      BackupCommand.Unwatch.class
    },
    footer = {"", "Example: lockstep backup create photos --to /mnt/usb/lockstep"})
final class BackupCommand extends CommandGroup {
  BackupCommand() {
    super("command");
  }

  private static Messages messages(OutputOptions output) {
    return new Messages(
        Terminal.progress(output.err()),
        note -> {
          output.err().println("lockstep: " + Words.oneLine(note));
          output.err().flush();
        });
  }

  private static Table results(List<BackupRun.Result> results) {
    Table table = new Table("BACKUP", "VOLUME", "NEW FILES", "CHANGED", "UNCHANGED", "ADDED");
    results.forEach(each ->
        table.row(
            each.id().substring(0, 8),
            each.volume(),
            each.newFiles(),
            each.changedFiles(),
            each.unchangedFiles(),
            Words.bytes(each.addedBytes())));
    return table;
  }

  private static void conclude(OutputOptions output, Object value, String sentence) {
    if (output.isJson()) {
      output.print(value);
    } else {
      output.out().println(Words.oneLine(sentence));
    }
  }

  @Command(
      name = "create",
      description = {
        "Backs up a volume from a snapshot. The volume can stay in use.",
        "Only files that have changed since the last backup are read. With any --keep option, the"
            + " command then deletes each backup of this volume in the target that no such option keeps."
            + " A backup that is made without such an option is spared: no later option or schedule deletes it."
      },
      footer = {"", "Example: lockstep backup create photos --to /mnt/usb/lockstep --keep-last 7"})
  static final class Create implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private TargetOptions target;

    @Parameters(paramLabel = "VOLUME", description = "name of the volume")
    private VolumeName volume;

    @Option(
        names = "--snapshot",
        paramLabel = "NAME",
        description = "back up this snapshot (default: a temporary new one)")
    private String snapshot = "";

    @Option(names = "--keep-last", paramLabel = "N", description = "keep the newest N backups")
    private Integer last;

    @Option(
        names = "--keep-hourly",
        paramLabel = "N",
        description = "keep the last N hourly backups")
    private Integer hourly;

    @Option(names = "--keep-daily", paramLabel = "N", description = "keep the last N daily backups")
    private Integer daily;

    @Option(
        names = "--keep-weekly",
        paramLabel = "N",
        description = "keep the last N weekly backups")
    private Integer weekly;

    @Option(
        names = "--keep-monthly",
        paramLabel = "N",
        description = "keep the last N monthly backups")
    private Integer monthly;

    @Option(
        names = "--keep-yearly",
        paramLabel = "N",
        description = "keep the last N yearly backups")
    private Integer yearly;

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      Entries keep =
          new Entries("options", Map.of())
              .override("keep-last", last)
              .override("keep-hourly", hourly)
              .override("keep-daily", daily)
              .override("keep-weekly", weekly)
              .override("keep-monthly", monthly)
              .override("keep-yearly", yearly);
      BackupJob job =
          new BackupJob(volume.text(), snapshot, target.target(), 0, BackupJob.keep(keep));
      ClusterAddress address = cluster.find();
      try (AdminConnection connection = cluster.connect(address)) {
        BackupRun.Result made =
            new BackupRun(new ClusterAccess(address, connection), job, messages(output))
                .run()
                .orElseThrow();
        output.print(made, results(List.of(made)));
      }
      return 0;
    }
  }

  @Command(
      name = "list",
      description = "Lists the complete backups in a target, the oldest first. Needs no cluster.",
      footer = {"", "Example: lockstep backup list --from /mnt/usb/lockstep"})
  static final class ListAll implements Callable<Integer> {
    @Mixin private OutputOptions output;
    @Mixin private TargetOptions target;

    @Parameters(
        arity = "0..1",
        paramLabel = "VOLUME",
        description = "list only the backups of this volume")
    private VolumeName volume;

    @Override
    public Integer call() throws UserError, IOException {
      List<StoredBackup> backups =
          new Repository(target.target(), messages(output))
              .list().stream()
                  .filter(each ->
                      each.complete() && (volume == null || each.volume().equals(volume.text())))
                  .toList();
      Table table = new Table("BACKUP", "VOLUME", "CREATED", "ORIGIN", "SPARED");
      backups.forEach(each ->
          table.row(
              each.shortId(),
              each.volume(),
              Words.time(each.createdMs()),
              each.origin(),
              each.spared() ? "yes" : "no"));
      output.print(backups, table);
      return 0;
    }
  }

  @Command(
      name = "check",
      description = "Reads all data in a target, and verifies it. Needs no cluster.",
      footer = {"", "Example: lockstep backup check --from /mnt/usb/lockstep"})
  static final class Check implements Callable<Integer> {
    @Mixin private OutputOptions output;
    @Mixin private TargetOptions target;

    @Override
    public Integer call() throws UserError, IOException {
      Repository repository = new Repository(target.target(), messages(output));
      long count = repository.list().stream().filter(StoredBackup::complete).count();
      repository.check(1, 1);
      conclude(output, Map.of("backups", count), "no damage found; complete backups: " + count);
      return 0;
    }
  }

  @Command(
      name = "restore",
      description = {
        "Restores a backup into a new volume, which can be mounted once the restore is complete.",
        "With --into, it restores files into a directory, and needs no cluster."
      },
      footer = {"", "Example: lockstep backup restore photos --from /mnt/usb/lockstep --as copy"})
  static final class Restore implements Callable<Integer> {
    private static final int REPLICAS = 3;

    @Mixin private SegmentSizeOption segmentSize;
    @Mixin private DiskClassOption diskClass;

    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private TargetOptions target;

    @Parameters(paramLabel = "VOLUME", description = "the volume that was backed up")
    private VolumeName volume;

    @Option(
        names = "--backup",
        paramLabel = "ID",
        description = "the backup to restore, as backup list shows it (default: the newest)")
    private String id = "";

    @Option(
        names = "--as",
        paramLabel = "NAME",
        description = "name of the new volume (default: VOLUME)")
    private VolumeName as;

    @Option(
        names = "--replicas",
        paramLabel = "N",
        description = "number of replicas of the new volume (default: " + REPLICAS + ")")
    private Integer replicas;

    @Option(
        names = "--into",
        paramLabel = "DIR",
        description = "restore into this directory; replaces no file")
    private Path into;

    @Option(
        names = "--path",
        paramLabel = "PATH",
        description = "with --into: only this path of the volume; may be repeated")
    private List<String> paths = new ArrayList<>();

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      if (into == null && !paths.isEmpty()) {
        throw UserError.misuse("--path needs --into DIR");
      }
      VolumeOptions options = diskClass.addTo(segmentSize.options());
      if (into != null && options.hasSegmentBytes()) {
        throw UserError.misuse("--into makes no volume: leave out --segment-size");
      }
      if (into != null && options.hasDiskClass()) {
        throw UserError.misuse("--into makes no volume: leave out --class");
      }
      if (into != null && (as != null || replicas != null)) {
        throw UserError.misuse("--into makes no volume: leave out --as and --replicas");
      }
      int copies = replicas == null ? REPLICAS : replicas;
      Bounds.within("--replicas", copies, 1, Limits.MEMBERS_MAX);
      Messages messages = messages(output);
      Repository repository = new Repository(target.target(), messages);
      StoredBackup backup = StoredBackup.choose(repository.list(), volume.text(), id);
      if (RootOwner.ofThisUser().getUid() != 0) {
        messages.notes().accept("all files will belong to you: only root can restore their owners");
      }
      String name = (as == null ? volume : as).text();
      if (into == null) {
        ClusterAddress address = cluster.find();
        try (AdminConnection connection = cluster.connect(address)) {
          new VolumeRestore(new ClusterAccess(address, connection), name, messages)
              .run(repository, backup, copies, options);
        }
      } else {
        PathRestore.run(repository, backup, paths, into.toAbsolutePath(), messages);
      }
      conclude(
          output,
          backup,
          "restored backup "
              + backup.shortId()
              + " of "
              + Words.time(backup.createdMs())
              + " into "
              + (into == null ? "volume " + name : into));
      return 0;
    }
  }

  @Command(
      name = "run",
      description = {
        "Makes the scheduled backups that are due, checks a part of each target, and removes old backups.",
        "lockstep-backup.timer runs this command. Each job is a YAML file with the keys volume,"
            + " to and every (the interval, by default 1d). It may also have password-file,"
            + " credentials-file, and the keep options of backup create."
      },
      footer = {"", "Example: lockstep backup run /etc/lockstep/backup.d/photos.yaml"})
  static final class Run implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Parameters(
        paramLabel = "JOBS",
        defaultValue = "/etc/lockstep/backup.d",
        description = "a YAML file, or a directory of them (default: ${DEFAULT-VALUE})")
    private Path jobs;

    private final AtomicInteger exitCode = new AtomicInteger();

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      List<Path> files =
          Files.isDirectory(jobs)
              ? DurableFiles.list(jobs).stream()
                  .filter(file -> file.toString().matches(".*\\.ya?ml"))
                  .sorted()
                  .toList()
              : List.of(jobs);
      if (files.isEmpty()) {
        throw UserError.misuse("%s has no job: expected files named *.yaml", jobs);
      }
      Messages messages = messages(output);
      ClusterAddress address = cluster.find();
      try (AdminConnection connection = cluster.connect(address)) {
        // A wrong address or secret must not go unnoticed until the first job is due.
        connection.status(Times.DEFAULT.operationNs());
      }
      List<Path> valid = new ArrayList<>();
      List<BackupJob> all = new ArrayList<>();
      for (Path file : files) {
        try {
          all.add(BackupJob.read(file, System.getenv()));
          valid.add(file);
        } catch (UserError e) {
          onFailure(file, e, messages);
        }
      }
      List<BackupRun.Result> made = new CopyOnWriteArrayList<>();
      JobSchedule.run(
          all,
          job -> {
            try (AdminConnection connection = cluster.connect(address)) {
              new BackupRun(new ClusterAccess(address, connection), all.get(job), messages)
                  .run()
                  .ifPresent(made::add);
            } catch (UserError | Outcome | IOException e) {
              onFailure(valid.get(job), e, messages);
            }
          });
      if (!made.isEmpty() || output.isJson()) {
        output.print(made, results(made));
      } else if (exitCode.get() == 0) {
        messages.progress().accept("no backup is due");
      }
      return exitCode.get();
    }

    /** By any thread. One job must not stop the others. */
    private void onFailure(Path file, Exception e, Messages messages) {
      String why = e instanceof IOException failure ? IoReason.withFile(failure) : e.getMessage();
      messages.notes().accept(why.startsWith(file.toString()) ? why : file + ": " + why);
      exitCode.accumulateAndGet(
          e instanceof UserError error ? error.exitCode() : ExitCodes.FAILED, Math::max);
    }
  }

  @Command(
      name = "unwatch",
      description =
          "Makes doctor and the metrics forget a target that is no longer used. Its backups stay.",
      footer = {"", "Example: lockstep backup unwatch photos --to /mnt/usb/lockstep"})
  static final class Unwatch implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;

    @Parameters(paramLabel = "VOLUME", description = "name of the volume")
    private VolumeName volume;

    @Option(
        names = "--to",
        paramLabel = "TARGET",
        required = true,
        description = "the target, as volume info shows it")
    private String target;

    @Override
    public Integer call() throws UserError, Outcome {
      String location = Target.location(target);
      ClusterAddress address = cluster.find();
      address.requireServer();
      try (AdminConnection connection = cluster.connect(address)) {
        VolumeRow row = volume.find(connection);
        if (row.getBackupsList().stream().noneMatch(each -> each.getTarget().equals(location))) {
          throw UserError.failed(
              "no backups to %s are known (lockstep volume info %s shows what there is)",
              location, volume.text());
        }
        NoteBackup.Builder note =
            NoteBackup.newBuilder().setVolume(row.getVolume()).setTarget(location).setRemove(true);
        connection.ask(Request.newBuilder().setNoteBackup(note).build(), ClusterOptions.ASK_NS);
        spec.commandLine().getOut().println("no longer watching " + Words.oneLine(location));
      }
      return 0;
    }
  }
}
