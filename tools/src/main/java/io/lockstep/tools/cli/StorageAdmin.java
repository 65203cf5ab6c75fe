package io.lockstep.tools.cli;

import io.lockstep.core.Outcome;
import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.output.Confirmation;
import io.lockstep.tools.cli.output.OutputOptions;
import io.lockstep.tools.cli.output.ProcessTable;
import io.lockstep.tools.cli.output.Steps;
import io.lockstep.tools.cli.output.Table;
import io.lockstep.tools.cli.output.Terminal;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.ClassFindings;
import io.lockstep.tools.cli.views.DaemonLoss;
import io.lockstep.tools.cli.views.DownFindings;
import io.lockstep.tools.cli.views.LockViews;
import io.lockstep.tools.cli.views.Remedies;
import io.lockstep.tools.cli.views.RepairViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.LostStorage;
import io.lockstep.tools.cluster.Rebuild;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.machine.DiskDaemons;
import io.lockstep.wire.message.AwaitedDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.DiskMedium;
import io.lockstep.wire.message.ForgetDaemon;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Retirement;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands below {@code lockstep storage} that list and change the daemons. Immutable. */
final class StorageAdmin {
  private StorageAdmin() {}

  /**
   * One storage daemon as JSON shows it. Immutable.
   *
   * @param state running, away or leaving
   * @param volumes those of which it has a replica
   * @param draining it gets no new replicas, also when it is empty
   * @param rotational as the kernel says; null = not known
   */
  record StorageView(
      String name,
      String daemon,
      String address,
      String state,
      List<String> volumes,
      long freeBytes,
      long capacityBytes,
      String zone,
      boolean draining,
      String diskClass,
      @Nullable Boolean rotational) {
    static StorageView of(DaemonRow row, ClusterStatusReply status, List<MoveRow> moves) {
      boolean leaves = moves.stream().anyMatch(move -> move.getDaemon().equals(row.getDaemon()));
      String state = row.getAlive() ? "running" : "away";
      return new StorageView(
          Words.name(row.getName(), row.getDaemon()),
          Words.id(row.getDaemon()),
          row.getAddress(),
          leaves ? state + ", leaving" : state,
          status.getVolumesList().stream()
              .filter(volume -> isOn(volume, row))
              .map(VolumeRow::getName)
              .toList(),
          row.getFreeBytes(),
          row.getCapacityBytes(),
          row.getZone(),
          row.getRetiring(),
          row.getDiskClass(),
          row.getMedium() == DiskMedium.UNKNOWN_MEDIUM
              ? null
              : row.getMedium() == DiskMedium.ROTATIONAL);
    }

    private static boolean isOn(VolumeRow volume, DaemonRow daemon) {
      return volume.getSetsList().stream()
          .flatMap(set -> set.getMembersList().stream())
          .anyMatch(member -> member.getDaemon().equals(daemon.getDaemon()));
    }
  }

  /** The daemon with this name or id, or the only one whose id begins so. */
  static DaemonRow find(ClusterStatusReply status, String word) throws UserError {
    List<DaemonRow> named =
        status.getDaemonsList().stream().filter(row -> row.getName().equals(word)).toList();
    List<DaemonRow> found =
        named.isEmpty()
            ? status.getDaemonsList().stream()
                .filter(row -> Words.id(row.getDaemon()).startsWith(word))
                .toList()
            : named;
    if (found.size() != 1 || word.isEmpty()) {
      throw UserError.failed(
          "there is no storage daemon '%s'; those of this cluster are %s",
          word,
          status.getDaemonsList().stream()
              .map(row -> Words.name(row.getName(), row.getDaemon()))
              .collect(Collectors.joining(", ")));
    }
    return found.getFirst();
  }

  /**
   * Prints how far each move is, and the command that rebuilds a daemon that has lost its data.
   * Returns whether no replica is on its way or missing.
   */
  static boolean explain(AdminConnection connection, ClusterStatusReply status, PrintWriter err)
      throws Outcome {
    return explain(Rebuild.all(connection), status, err);
  }

  static boolean explain(ListMovesReply moves, ClusterStatusReply status, PrintWriter err) {
    DownFindings.of(status).forEach(each -> err.println(each.causeLine()));
    RepairViews.lines(moves).forEach(line -> err.println("lockstep: " + Words.oneLine(line)));
    moves.getMovesList().stream()
        .filter(RepairViews::lacksRoom)
        .findFirst()
        .ifPresent(move ->
            err.println("lockstep: next: " + Words.oneLine(Remedies.forNoRoom(status, move))));
    ClassFindings.of(status, "").forEach(each -> err.println(each.causeLine()));
    LostStorage.explain(status, err);
    err.flush();
    return moves.getMovesCount() == 0;
  }

  /** Lets the daemon retire and waits until it has no replica. */
  private static void retire(
      AdminConnection connection, DaemonRow daemon, Retirement retirement, PrintWriter err)
      throws Outcome, UserError {
    Rebuild.order(connection, daemon.getDaemon(), retirement);
    awaitEmpty(connection, daemon, err);
  }

  /** Shows progress on a terminal. */
  static void awaitEmpty(AdminConnection connection, DaemonRow daemon, PrintWriter err)
      throws Outcome, UserError {
    boolean shown = Terminal.isStderr();
    AtomicLong nextLineNs = new AtomicLong(System.nanoTime());
    Rebuild.await(
        connection,
        daemon.getDaemon(),
        moves -> {
          String line =
              RepairViews.progress(moves.getFirst())
                  + (moves.size() > 1 ? "; " + (moves.size() - 1) + " more" : "");
          if (shown) {
            // Back to the beginning of the line, and clear it.
            err.print("\r\033[K" + line);
          } else if (System.nanoTime() - nextLineNs.get() >= 0) {
            nextLineNs.set(System.nanoTime() + TimeUnit.SECONDS.toNanos(10));
            err.println(Words.oneLine(line));
          }
          err.flush();
        });
    if (shown) {
      err.print("\r\033[K");
    }
    err.println(Words.name(daemon.getName(), daemon.getDaemon()) + " has no replicas any more");
    err.flush();
  }

  /** {@code lockstep storage list}. Confined to the main thread. */
  @Command(
      name = "list",
      description = "Lists the storage daemons, and the volumes of which each has a replica.",
      footer = {"", "Example: lockstep storage list --output json"})
  static final class Listing implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Override
    public Integer call() throws UserError, Outcome {
      try (AdminConnection connection = cluster.connect()) {
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        List<MoveRow> moves = Rebuild.moves(connection);
        List<StorageView> views =
            status.getDaemonsList().stream()
                .map(row -> StorageView.of(row, status, moves))
                .toList();
        Table table =
            new Table(
                "STORAGE", "STATE", "VOLUMES", "FREE", "CAPACITY", "ZONE", "CLASS", "ROTATES");
        for (StorageView view : views) {
          table.row(
              view.name(),
              view.state() + (view.draining() && view.volumes().isEmpty() ? ", drained" : ""),
              LockViews.dash(Phrases.some(view.volumes(), ",")),
              Words.bytes(view.freeBytes()),
              Words.bytes(view.capacityBytes()),
              LockViews.dash(view.zone()),
              LockViews.dash(view.diskClass()),
              view.rotational() == null ? "-" : view.rotational() ? "yes" : "no");
        }
        output.print(views, table);
        explain(connection, status, output.err());
      }
      return 0;
    }
  }

  private static DiskDaemons disks(ClusterDirectory directory, PrintWriter err) throws UserError {
    return new DiskDaemons(
        new LocalCluster(directory, LocalCluster.launcher(), false, Map.of()),
        Steps.printedTo(err));
  }

  /** {@code lockstep storage add}. Confined to the main thread. */
  @Command(
      name = "add",
      description = {
        "Adds a disk to this machine or quickstart, and starts a storage daemon for it.",
        "The daemon keeps its data in DIR/lockstep. From now on, it starts together with the"
            + " machine's other processes.",
        "A disk with data of this cluster brings its replicas back. If the disk was named before it"
            + " was mounted, the data that it hides is first copied onto it, which needs root."
      },
      footer = {"", "Example: lockstep storage add /mnt/disk2"})
  static final class Addition implements Callable<Integer> {
    @Mixin private ClusterOptions cluster;
    @Mixin private OutputOptions output;

    @Parameters(
        paramLabel = "DIR[:CLASS]",
        description = "mount point of the disk, with an optional class such as ssd")
    private Path disk;

    @Override
    public Integer call() throws UserError, IOException, InterruptedException {
      // Without a master, the daemon would wait in vain.
      cluster.connectToDestroy().close();
      ClusterDirectory directory = cluster.local(cluster.find()).orElseThrow(Addition::notJoined);
      DiskDaemons disks = disks(directory, output.err());
      disks.add(disk);
      cluster.note("add-disk", "add disk " + Shell.quote(disk.toAbsolutePath()));
      ProcessTable.print(output, new LocalProcesses(disks.cluster(), _ -> {}).status());
      return 0;
    }

    private static UserError notJoined() {
      return UserError.failed(
          "this machine has not joined that cluster; next: lockstep join TOKEN --disk DIR");
    }
  }

  /** {@code lockstep storage replace}. Confined to the main thread. */
  @Command(
      name = "replace",
      description = {
        "Rebuilds all replicas of one storage daemon on another, for example after a disk was"
            + " lost.",
        "Each old replica is dropped only when its new copy is complete. The master does the"
            + " work, and goes on if this command ends."
      },
      footer = {"", "Example: lockstep storage replace storage-2 storage-4"})
  static final class Replacement implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;

    @Parameters(
        index = "0",
        paramLabel = "OLD",
        description = "name of the daemon, as lockstep storage list shows it")
    private String old;

    @Parameters(
        index = "1",
        paramLabel = "NEW",
        description = "name of a running daemon with room for the replicas of OLD")
    private String fresh;

    @Override
    public Integer call() throws UserError, Outcome, InterruptedException {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        Retirement retirement =
            Retirement.newBuilder().setSuccessor(find(status, fresh).getDaemon()).build();
        DaemonRow replaced = find(status, old);
        retire(connection, replaced, retirement, spec.commandLine().getErr());
        maybeForgetDisk(replaced, spec.commandLine().getErr());
      }
      return 0;
    }

    /** The master forgets a dead daemon by itself, so {@code storage remove} would not find it. */
    private void maybeForgetDisk(DaemonRow replaced, PrintWriter err) throws InterruptedException {
      try {
        Optional<ClusterDirectory> local = cluster.local(cluster.find());
        if (local.isPresent()) {
          disks(local.get(), err).removeIfMissing(replaced);
        }
      } catch (UserError | IOException e) {
        err.println(
            "lockstep: the replicas are rebuilt; if the file 'disks' in this machine's directory"
                + " still lists a lost disk, delete that line ("
                + Words.oneLine(String.valueOf(e.getMessage()))
                + ")");
        err.flush();
      }
    }
  }

  /** {@code lockstep storage remove}. Confined to the main thread. */
  @Command(
      name = "remove",
      description = {
        "Removes a storage daemon from the cluster.",
        "First drain the daemon and stop it, or give --gone if it is lost. If you start it again,"
            + " it joins as a new daemon.",
        "If its machine has several disks, run this command there: it then stops the drained"
            + " daemon for you, and takes the disk off the machine's list."
      },
      footer = {"", "Example: lockstep storage remove storage-2"})
  static final class Removal implements Callable<Integer> {
    @Spec private CommandSpec spec;
    @Mixin private ClusterOptions cluster;

    @Option(
        names = "--gone",
        description =
            "the daemon is lost for good: give up its replicas, and any writes that only it had. Its"
                + " volumes have one replica fewer until that is rebuilt on another disk.")
    private boolean gone;

    @Parameters(
        paramLabel = "DAEMON",
        description = "name of the daemon, as lockstep storage list shows it")
    private String daemon;

    @Override
    public Integer call() throws UserError, Outcome, IOException, InterruptedException {
      try (AdminConnection connection = cluster.connectToDestroy()) {
        ClusterStatusReply status = connection.status(ClusterOptions.ASK_NS);
        if (gone && tryEndWait(connection, status)) {
          return 0;
        }
        DaemonRow row = find(status, daemon);
        if (gone && !tryGiveUp(connection, status, row)) {
          return 0;
        }
        confirmDeleted(connection, row);

        Request.Builder forget =
            Request.newBuilder()
                .setForgetDaemon(ForgetDaemon.newBuilder().setDaemon(row.getDaemon()));
        if (maybeEndHere(connection, row)) {
          Rebuild.askOnceStopped(connection, forget);
        } else {
          connection.ask(forget.build(), ClusterOptions.ASK_NS);
        }
      }
      return 0;
    }

    /** Deleted volumes end with the daemon, unless another volume makes the master refuse. */
    private void confirmDeleted(AdminConnection connection, DaemonRow row)
        throws Outcome, UserError {
      Optional<String> loss = VolumesToPurge.all(connection).on(List.of(row.getDaemon())).loss();
      if (loss.isPresent()
          && connection.status(ClusterOptions.ASK_NS).getVolumesList().stream()
              .filter(volume -> !volume.getState().equals("DELETING"))
              .noneMatch(volume -> StorageView.isOn(volume, row))) {
        Confirmation.of(spec.commandLine().getErr(), gone).require(loss.get());
      }
    }

    /** Returns whether the daemon has left all volumes. If not, the master sees to that later. */
    private boolean tryGiveUp(AdminConnection connection, ClusterStatusReply status, DaemonRow row)
        throws Outcome, UserError {
      PrintWriter err = spec.commandLine().getErr();
      if (!row.getAlive()) {
        new DaemonLoss(status, row)
            .cost()
            .ifPresent(writes -> err.println("this gives up " + writes));
        err.println(
            "the disk of "
                + row.getName()
                + " is not touched; if it turns up, start its daemon at once: its replicas count only until they have left their volumes");
      }
      Rebuild.order(connection, row.getDaemon(), Retirement.newBuilder().setGone(true).build());
      Optional<MoveRow> held = Rebuild.awaitUnheld(connection, row.getDaemon());
      if (held.isPresent()) {
        err.printf(
            "%s is given up, but cannot leave volume %s yet: %s; lockstep doctor says what to do next%n",
            row.getName(), held.get().getVolume(), RepairViews.waitsFor(held.get()));
        return false;
      }
      awaitEmpty(connection, row, err);
      return true;
    }

    /**
     * Gives up a daemon for which a restored master waits. Its sets may wait for others, too, so
     * this returns at once.
     */
    private boolean tryEndWait(AdminConnection connection, ClusterStatusReply status)
        throws Outcome {
      for (AwaitedDaemon row : status.getAwaitedDaemonsList()) {
        if (row.getDispensable() && row.getName().equals(daemon)) {
          Rebuild.order(connection, row.getDaemon(), Retirement.newBuilder().setGone(true).build());
          spec.commandLine()
              .getErr()
              .println(
                  "the restored master no longer waits for "
                      + daemon
                      + "; lockstep doctor shows what else it needs");
          return true;
        }
      }
      return false;
    }

    /** Ends the daemon if it has no replicas, and is that of a disk of this machine. */
    private boolean maybeEndHere(AdminConnection connection, DaemonRow row)
        throws UserError, Outcome, IOException, InterruptedException {
      Optional<ClusterDirectory> local = cluster.local(cluster.find());
      if (local.isEmpty()) {
        return false;
      }
      DiskDaemons disks = disks(local.get(), spec.commandLine().getErr());
      Optional<String> role = disks.removable(row);
      List<VolumeRow> volumes = connection.status(ClusterOptions.ASK_NS).getVolumesList();
      if (role.isEmpty() || volumes.stream().anyMatch(volume -> StorageView.isOn(volume, row))) {
        return false;
      }
      if (row.getAlive()) {
        // Otherwise it could get a replica before it has stopped.
        retire(connection, row, Retirement.getDefaultInstance(), spec.commandLine().getErr());
      }
      disks.remove(role.get());
      return true;
    }
  }
}
