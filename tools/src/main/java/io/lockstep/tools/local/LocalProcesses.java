package io.lockstep.tools.local;

import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.raft.OldLog;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterIdFile;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.mounts.MountUsers;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ProcessIdentity;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.wire.message.DownReason;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The processes of a cluster that run on this machine: which of them answer, and how they end.
 * Confined to its caller.
 */
public final class LocalProcesses {
  /**
   * One process in the status table.
   *
   * @param next a command that helps or shows more if the process does not run well; else null
   * @param why the reason for which it has ended by itself; else null
   */
  public record Row(
      String role, Long pid, String address, ProcessState state, String next, String why) {
    public boolean isWell() {
      return state == ProcessState.RUNNING;
    }
  }

  private final LocalCluster cluster;
  private final ClusterDirectory directory;
  private final Consumer<String> progress;

  /**
   * @param progress receives what the user should know, in words
   */
  public LocalProcesses(LocalCluster cluster, Consumer<String> progress) {
    this.cluster = cluster;
    this.directory = cluster.directory();
    this.progress = progress;
  }

  /** The state of each process, in the order of starting. All are probed at the same time. */
  public List<Row> status() throws IOException, UserError {
    ClusterAddress address =
        new ClusterAddress(List.of(directory.masterAddress().split(",")), directory.knownSecret());
    try (AdminConnection connection = AdminConnection.open(address)) {
      return status(connection, MountProbe.OPEN);
    }
  }

  /** The same after a start: a busy machine gets more than one probe's time for its answers. */
  public List<Row> statusAfterStart() throws IOException, UserError {
    StartDeadline deadline = cluster.deadline(3 * Probe.ANSWER_NS);
    while (true) {
      List<Row> rows = status();
      if (rows.stream().noneMatch(row -> row.state() == ProcessState.NOT_ANSWERING)
          || deadline.isOver(System.nanoTime())) {
        return rows;
      }
      // The probe of a suspended process returns at once.
      LockSupport.parkNanos(Probe.ANSWER_NS / 10);
    }
  }

  /** The same as {@link #status()}, on a connection that the caller has. */
  public List<Row> status(AdminConnection connection, MountProbe mounts)
      throws IOException, UserError {
    Map<String, ProcessIdentity> known = directory.records().processes();
    List<Row> rows = new ArrayList<>();
    Map<String, Supplier<ProcessState>> states = new LinkedHashMap<>();
    for (String role : directory.roles()) {
      states.put(
          role,
          known.containsKey(role) ? state(role, connection, mounts) : () -> ProcessState.STOPPED);
    }
    for (Map.Entry<String, Supplier<ProcessState>> each : states.entrySet()) {
      String role = each.getKey();
      ProcessState state = each.getValue().get();
      Optional<ProcessIdentity> live = cluster.live(role);
      Optional<DownReason> reason =
          directory.whyEnded(role).filter(left -> left.getKind() != DownReason.Kind.STOPPED);
      rows.add(
          new Row(
              role,
              live.map(ProcessIdentity::pid).orElse(null),
              cluster.ready(role).map(ReadyFile::address).orElse("-"),
              state,
              state != ProcessState.RUNNING
                      && reason.filter(left -> OldLog.isReplaced(left.getText())).isPresent()
                  ? repairAndStart(role)
                  : next(role, state, live, rows),
              reason.map(DownReason::getText).orElse(null)));
    }
    return rows;
  }

  /** Starts a probe of one process. The result waits for its answer or its deadline. */
  private Supplier<ProcessState> state(String role, AdminConnection connection, MountProbe mounts)
      throws IOException {
    Optional<ProcessIdentity> live = cluster.live(role);
    if (live.isEmpty()) {
      return () -> ProcessState.DEAD;
    }
    if (live.get().isSuspended()) {
      return () -> ProcessState.NOT_ANSWERING;
    }
    Optional<ReadyFile> ready = cluster.ready(role);
    if (ready.isEmpty()) {
      return () -> ProcessState.STARTING;
    }
    String address = ready.get().address();
    if (role.equals(ClusterDirectory.MOUNT)) {
      return mounts.state(Path.of(address))::join;
    }
    if (role.equals(ClusterDirectory.MIRROR)) {
      // It has no port. The masters notice if it hangs.
      return () -> ProcessState.RUNNING;
    }
    if (address.equals(ReadyFile.NO_ADDRESS)) {
      return () -> ProcessState.STARTING;
    }
    Probe probe =
        directory.masters().contains(role)
            ? Probe.master(connection, address)
            : Probe.storage(connection, address);
    return probe::await;
  }

  /**
   * @param before the rows above this one
   */
  private String next(
      String role, ProcessState state, Optional<ProcessIdentity> live, List<Row> before)
      throws UserError {
    return switch (state) {
      case RUNNING -> null;
      case STARTING, NOT_ANSWERING ->
          live.isPresent() && live.get().isSuspended()
              ? "kill -CONT " + live.get().pid()
              : blamed(role, before)
                  .map(Row::next)
                  .orElse("tail " + Shell.quote(directory.logFile(role)));
      case STOPPED, DEAD, NOT_MOUNTED ->
          Shell.quote(LocalCluster.launcher()) + " " + startCommand();
    };
  }

  private String repairAndStart(String role) throws UserError {
    String launcher = Shell.quote(LocalCluster.launcher());
    return "%s master repair --force --data %s && %s %s"
        .formatted(launcher, Shell.quote(directory.data(role)), launcher, startCommand());
  }

  private String startCommand() {
    if (directory.isMachine()) {
      return "cluster start --dir " + Shell.quote(directory.top());
    }
    return isMasterLost()
        ? DirectoryOwners.restoreCommand(directory)
        : "quickstart --dir " + Shell.quote(directory.top());
  }

  /** The master for which this process waits, if no master of a quickstart is well. */
  private Optional<Row> blamed(String role, List<Row> before) {
    List<String> masters = directory.masters();
    List<Row> rows = before.stream().filter(row -> masters.contains(row.role())).toList();
    boolean waits = !directory.isMachine() && !masters.contains(role);
    return waits && rows.stream().noneMatch(Row::isWell)
        ? rows.stream().findFirst()
        : Optional.empty();
  }

  /** Whether the storage daemons have data, but not the master: a new start would be refused. */
  private boolean isMasterLost() {
    try {
      return DirectoryOwners.of(directory).isMasterLost();
    } catch (IOException | Outcome _) {
      // The start that is suggested says what is wrong.
      return false;
    }
  }

  /** Unmounts every mount of this cluster on this machine, then stops the other processes. */
  public void stop() throws IOException, UserError {
    stopMounts();
    cluster.stop(directory.roles());
    directory.records().clear();
    directory.forget();
  }

  /**
   * Unmounts every mount of this cluster on this machine. Each first writes back what it has
   * buffered. A mount that is in use is taken away too, as when a machine shuts down, and its users
   * are named.
   */
  public void stopMounts() throws IOException, UserError {
    for (String role : directory.roles()) {
      // A mount could not write back to a suspended process.
      Optional<ProcessIdentity> live = cluster.live(role);
      if (live.isPresent()) {
        live.get().resume();
      }
    }
    Set<Path> directories = new LinkedHashSet<>(directory.records().mounts());
    Set<ProcessIdentity> mounts = new LinkedHashSet<>();
    cluster.live(ClusterDirectory.MOUNT).ifPresent(mounts::add);
    for (ReadyFile mount : mounts()) {
      directories.add(Path.of(mount.address()));
      mounts.add(mount.process());
      mount.liveKeeper().ifPresent(mounts::add);
    }
    for (Path each : directories) {
      List<String> users = MountUsers.of(each);
      if (!users.isEmpty()) {
        progress.accept(each + " is unmounted while in use by " + String.join(", ", users));
      }
    }
    LocalCluster.end(mounts);
    for (Path each : directories) {
      new MountPoint(each).clearIfDead(ClusterDirectory.state());
    }
  }

  /** The mounts of this cluster and user on this machine. */
  public List<ReadyFile> mounts() throws IOException {
    return MountRecord.ofCluster(ClusterDirectory.state(), clusterId());
  }

  /** The cluster's id; 0 if it cannot be read. Then only the mount of the quickstart is known. */
  private long clusterId() {
    try {
      return directory.isClient()
          ? new ClusterIdFile(directory).readOrAsk()
          : DirectoryOwners.of(directory).cluster();
    } catch (IOException | Outcome | UserError e) {
      progress.accept("other mounts of this cluster cannot be found: " + e.getMessage());
      return 0;
    }
  }
}
