package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.CommandGroup;
import io.lockstep.tools.cli.options.VolumeName;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.WideOption;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cli.views.LockViews.ClearView;
import io.lockstep.tools.cli.views.LockViews.DirectoryLeaseView;
import io.lockstep.tools.cli.views.LockViews.DumpView;
import io.lockstep.tools.cli.views.LockViews.EagerLockView;
import io.lockstep.tools.cli.views.LockViews.FileLockView;
import io.lockstep.tools.cli.views.LockViews.LeaseView;
import io.lockstep.tools.cli.views.LockViews.ListView;
import io.lockstep.tools.cli.views.LockViews.MountView;
import io.lockstep.tools.cli.views.MountViews;
import io.lockstep.tools.cli.views.MountWaits;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.tools.config.Quantity;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.ClearLeases;
import io.lockstep.wire.message.ClearLeasesReply;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DumpLocks;
import io.lockstep.wire.message.DumpLocksReply;
import io.lockstep.wire.message.EagerLockRow;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LeaseRow;
import io.lockstep.wire.message.ListLeases;
import io.lockstep.wire.message.ListLeasesReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code lockstep lock ...}. Confined to the main thread. */
@Command(
    name = "lock",
    description = {
      "Shows leases and file locks, or frees them by force.",
      "A lease is a mount's permission to cache a file or directory. File locks are those that"
          + " programs take with fcntl or flock. The leading master grants both."
    },
    subcommands = {LockCommand.Listing.class, LockCommand.Dump.class, LockCommand.Clear.class},
    footer = {"", "Example: lockstep lock list"})
final class LockCommand extends CommandGroup {
  LockCommand() {
    super("command");
  }

  /**
   * @param volume the volume to list; null = all
   * @param withDirectories whether they will be shown: their paths can be most of the work
   */
  private static ListView list(
      AdminConnection connection, VolumeRow volume, boolean withDirectories) throws Outcome {
    Request request =
        Request.newBuilder()
            .setListLeases(
                ListLeases.newBuilder().setVolume(volume == null ? 0 : volume.getVolume()))
            .build();
    ListLeasesReply reply = connection.ask(request, ClusterOptions.ASK_NS).getListLeases();
    List<LeaseRow> directories =
        reply.getDirectoriesList().stream()
            .filter(_ -> withDirectories)
            .filter(row -> volume == null || row.getVolume().equals(volume.getName()))
            .toList();
    FileNames names =
        names(
            connection,
            Stream.concat(reply.getRowsList().stream(), directories.stream()),
            reply.getLocksList().stream());
    return new ListView(
        leases(reply.getRowsList(), names),
        directories(directories.stream(), names),
        reply.getLocksList().stream()
            .map(row -> FileLockView.of(row, names))
            .sorted(
                Comparator.comparing(FileLockView::volume)
                    .thenComparing(FileLockView::file)
                    .thenComparing(FileLockView::start))
            .toList(),
        reply.getCountersMap());
  }

  /** The locks come last, where they are seen. Directories are many, and nobody waits for them. */
  static Table[] tables(ListView view, WideOption wide) {
    return new Table[] {
      LockViews.directories(wide.isGiven() ? view.directories() : List.of(), wide),
      LockViews.leases(view.leases(), wide),
      LockViews.fileLocks(view.fileLocks(), wide)
    };
  }

  private static FileNames names(
      AdminConnection connection, Stream<LeaseRow> leases, Stream<FileLockRow> locks)
      throws Outcome {
    return FileNames.of(
        connection,
        Stream.concat(leases.map(LeaseRow::getInode), locks.map(FileLockRow::getInode)).toList());
  }

  private static List<LeaseView> leases(List<LeaseRow> rows, FileNames names) {
    return rows.stream()
        .map(row -> LeaseView.of(row, names))
        .sorted(Comparator.comparing(LeaseView::volume).thenComparing(LeaseView::file))
        .toList();
  }

  private static List<DirectoryLeaseView> directories(Stream<LeaseRow> rows, FileNames names) {
    return rows.map(row -> DirectoryLeaseView.of(row, names))
        .sorted(
            Comparator.comparing(DirectoryLeaseView::volume)
                .thenComparing(DirectoryLeaseView::path))
        .toList();
  }

  private static void printCounters(PrintWriter out, Map<String, Long> counters) {
    if (!counters.isEmpty()) {
      out.println();
      counters.forEach((name, count) -> out.println(name + " " + count));
    }
    out.flush();
  }

  @Command(
      name = "list",
      description = {
        "Lists the leases of mounts, and the file locks of programs.",
        "A lease is a mount's permission to cache a file or directory. The list includes leases"
            + " that a mount waits for, or has been asked to give back. Leases on directories appear"
            + " only with --wide."
      },
      footer = {"", "Example: lockstep lock list --output json"})
  static final class Listing implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Mixin private VolumeName.Filter volume;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        ListView view =
            list(connection, volume.find(connection), wide.isGiven() || output.isJson());
        output.print(view, tables(view, wide));
      }
      return 0;
    }
  }

  @Command(
      name = "dump",
      description = {
        "Shows the leases as the master and the mounts see them, to debug a hang.",
        "After the output of lock list, it prints each mount's state for each file: the calls"
            + " that use the lease, the calls that wait for it, and whether the mount is about to give"
            + " it back. These details appear only for your own mounts on this machine."
      },
      footer = {"", "Example: lockstep lock dump --output json"})
  static final class Dump implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Override
    public Integer call() throws UserError, Outcome, IOException {
      ClusterAddress address = cluster.find();
      try {
        return dump(address);
      } catch (UserError | Outcome noMaster) {
        try (AdminConnection connection = AdminConnection.open(address)) {
          List<ReadyFile> local = MountRecord.live(ClusterDirectory.state());
          printWaits(
              spec.commandLine().getErr(), MountWaits.of(MountWaits.askLocal(connection, local)));
        }
        throw noMaster;
      }
    }

    private static void printWaits(PrintWriter out, List<MountWaits.WaitView> waiting) {
      waiting.forEach(mount -> out.println(mount.finding().what()));
      out.flush();
    }

    private int dump(ClusterAddress address) throws UserError, Outcome, IOException {
      try (AdminConnection connection = cluster.connect(address)) {
        ListView lockd = list(connection, null, wide.isGiven() || output.isJson());
        List<MountView> mounts = new ArrayList<>();
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        List<ReadyFile> records =
            MountRecord.ofCluster(ClusterDirectory.state(), status.getCluster());
        for (SessionRow session : status.getSessionsList()) {
          if (!session.getMountPoint().isEmpty()) {
            mounts.add(ask(connection, session, records));
          }
        }
        PrintWriter out = output.out();
        List<MountWaits.WaitView> waiting =
            MountWaits.of(MountWaits.askLocal(connection, records), connection, status);
        output.print(
            new DumpView(
                lockd.leases(),
                lockd.directories(),
                lockd.fileLocks(),
                lockd.counters(),
                mounts,
                waiting),
            tables(lockd, wide));
        if (!output.isJson()) {
          printCounters(out, lockd.counters());
          mounts.forEach(mount -> print(out, mount));
          printWaits(out, waiting);
        }
      }
      return 0;
    }

    private void print(PrintWriter out, MountView mount) {
      out.printf(
          "%nmount %s, session %d, process %d on %s%s%n",
          Words.oneLine(mount.mountPoint()),
          mount.session(),
          mount.pid(),
          Words.oneLine(mount.host()),
          mount.problem().isEmpty() ? "" : ": " + Words.oneLine(mount.problem()));
      if (mount.problem().isEmpty()) {
        LockViews.eagerLocks(mount.locks(), wide).print(out);
        printCounters(out, mount.counters());
      }
    }

    private static MountView ask(
        AdminConnection connection, SessionRow session, List<ReadyFile> records) {
      for (ReadyFile record : records) {
        if (MountViews.isOf(record, session)) {
          return ask(connection, session, record.mount().admin());
        }
      }
      return view(session, "not a mount of this user on this machine", List.of(), Map.of());
    }

    private static MountView ask(AdminConnection connection, SessionRow session, String address) {
      Request request = Request.newBuilder().setDumpLocks(DumpLocks.getDefaultInstance()).build();
      try {
        DumpLocksReply reply =
            Calls.await(connection.peer(address), request, ClusterOptions.ASK_NS).getDumpLocks();
        FileNames names =
            FileNames.of(
                connection, reply.getRowsList().stream().map(EagerLockRow::getInode).toList());
        return view(
            session,
            "",
            reply.getRowsList().stream().map(row -> EagerLockView.of(row, names)).toList(),
            reply.getCountersMap());
      } catch (Outcome e) {
        return view(session, "it does not answer: " + e.getMessage(), List.of(), Map.of());
      }
    }

    private static MountView view(
        SessionRow session, String problem, List<EagerLockView> locks, Map<String, Long> counters) {
      return new MountView(
          session.getSession(),
          session.getHost(),
          session.getPid(),
          session.getMountPoint(),
          problem,
          locks,
          counters);
    }
  }

  @Command(
      name = "clear",
      description = {
        "Takes leases away from mounts by force.",
        "Give --older-than, --client, or both. With --client alone, that mount also loses its file locks.",
        "The mount's unsent writes to the affected files are lost, and each of its open"
            + " descriptors of them gets EIO. The replicas of each file are made equal before"
            + " another mount may use it. For a lease on a directory, the mount is only asked to give it"
            + " back, so nothing is lost."
      },
      footer = {"", "Example: lockstep lock clear --older-than 5m --client 12"})
  static final class Clear implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;
    @Mixin private WideOption wide;

    @Option(
        names = "--older-than",
        paramLabel = "AGE",
        description = "only leases that are at least this old, like 30s or 5m")
    private String olderThan;

    @Option(
        names = "--client",
        paramLabel = "SESSION",
        description = "only leases of the mount with this session number, as lock list shows it")
    private Long client;

    @Override
    public Integer call() throws UserError, Outcome {
      if (olderThan == null && client == null) {
        throw new ParameterException(
            spec.commandLine(), "clear what? give --older-than AGE, --client SESSION or both");
      }
      ClearLeases clear =
          ClearLeases.newBuilder()
              .setSession(client == null ? 0 : client)
              .setOlderThanMs(
                  olderThan == null
                      ? 0
                      : Quantity.millis("1ms", "999999999d").parse("--older-than", olderThan))
              .build();
      try (AdminConnection connection = cluster.connectToDestroy()) {
        if (client != null) {
          refuseIfUnknown(connection);
        }
        ClearLeasesReply reply =
            connection
                .ask(Request.newBuilder().setClearLeases(clear).build(), ClusterOptions.ASK_NS)
                .getClearLeases();
        FileNames names =
            names(
                connection,
                Stream.concat(reply.getRowsList().stream(), reply.getDirectoriesList().stream()),
                Stream.empty());
        ClearView cleared =
            new ClearView(
                leases(reply.getRowsList(), names),
                directories(reply.getDirectoriesList().stream(), names));
        output.print(
            cleared,
            LockViews.leases(cleared.leases(), wide),
            LockViews.directories(cleared.directories(), wide));
      }
      return 0;
    }

    private void refuseIfUnknown(AdminConnection connection) throws UserError, Outcome {
      boolean known =
          connection.status(ClusterOptions.ASK_NS).getSessionsList().stream()
              .anyMatch(session -> session.getSession() == client);
      if (!known) {
        throw UserError.failed("no client has session %d (lockstep lock list shows them)", client);
      }
    }
  }
}
