package io.lockstep.tools.machine;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.local.LateMount;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.tools.records.StoppedMount;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * Ends the mounts of a machine when it stops, and mounts them again when it starts. Otherwise
 * programs would go on saving to the local disk below. Confined to its caller.
 */
public final class MachineMounts {
  /**
   * A line of fstab may have options that only mount(8) knows. If systemd knows the line, it may be
   * mounting it just now, and has to own the process. The mount has its own deadline.
   */
  private static final String SCRIPT =
      """
      if ((EUID == 0)) && timeout -s KILL 10 findmnt --fstab -t lockstep,fuse.lockstep,fuseblk.lockstep -M "$2" >/dev/null; then
        [[ $(systemctl show -P SourcePath "$2") != /etc/fstab ]] || exec systemctl start "$2"
        exec mount "$2"
      fi
      exec "$0" mount --dir "$1" --wait 60s\
      """;

  /** The flags that a remount can change, each with its default first. */
  private static final List<List<String>> FLAGS =
      List.of(
          List.of("rw", "ro"),
          List.of("exec", "noexec"),
          List.of("nosuid", "suid"),
          List.of("nodev", "dev"));

  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);
  private static final long PAUSE_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long LOCK_NS = TimeUnit.MINUTES.toNanos(3);

  private final LocalCluster cluster;
  private final Consumer<String> progress;
  private final Path state = ClusterDirectory.state();

  public MachineMounts(LocalCluster cluster, Consumer<String> progress) {
    this.cluster = cluster;
    this.progress = progress;
  }

  /** A full disk does not keep the mounts from ending. */
  public void stop() throws IOException, UserError {
    LocalProcesses local = new LocalProcesses(cluster, progress);
    Path machine = cluster.directory().top().toRealPath();
    List<StoppedMount> noted = new ArrayList<>();
    for (ReadyFile live : local.mounts()) {
      Path directory = Path.of(live.address());
      try {
        if (new MountPoint(directory).isThere()) {
          StoppedMount mount =
              new StoppedMount(directory, machine, arguments(live), 0, false, false);
          mount.write(state);
          noted.add(mount);
        }
      } catch (IOException e) {
        progress.accept("no start will mount " + directory + " again: " + IoReason.withFile(e));
      }
    }
    local.stopMounts();
    for (StoppedMount mount : noted) {
      progress.accept(mount.directory() + " is unmounted until the next start");
      protect(mount);
    }
  }

  /** Those that made the mount, and what a remount has changed since. */
  private static String arguments(ReadyFile live) throws IOException {
    String first = live.mountArguments();
    List<String> asked = List.of(first.split("[ ,']", -1));
    List<String> now =
        List.of(
            lastLine(
                    "timeout",
                    "-s",
                    "KILL",
                    "10",
                    "findmnt",
                    "-nC",
                    "-o",
                    "VFS-OPTIONS",
                    "-M",
                    live.address())
                .split(",", -1));
    boolean snapshot = first.split(" ", 2)[0].contains("@");
    StringBuilder all = new StringBuilder(first);
    for (List<String> pair : FLAGS) {
      boolean usual = asked.lastIndexOf(pair.get(0)) >= asked.lastIndexOf(pair.get(1));
      boolean usualNow =
          pair.get(0).startsWith("no") ? now.contains(pair.get(0)) : !now.contains(pair.get(1));
      if (usual != usualNow && now.size() > 1 && !(snapshot && pair.contains("ro"))) {
        all.append(" -o ").append(pair.get(usualNow ? 0 : 1));
      }
    }
    return all.toString();
  }

  private void protect(StoppedMount mount) {
    try {
      mount.protect(state);
    } catch (IOException e) {
      progress.accept("programs can still write to the local disk there: " + IoReason.withFile(e));
    }
  }

  /** Mounts now. If no master leads, it fails, and the mounts come later. */
  public void start() throws IOException, UserError {
    if (isAnyMissing() && !hasLeader()) {
      startLater();
      throw UserError.failed(
          "no master leads yet: run lockstep cluster start on the other machines");
    }
    mountInTurn();
  }

  /** Leaves {@link #startWithCluster} to a process in the background. */
  public void startLater() throws IOException, UserError {
    if (isAnyMissing()) {
      Path top = cluster.directory().top().toRealPath();
      Path log = cluster.directory().logFile("mounts");
      LateMount.detachOnce(
          top,
          List.of(LocalCluster.launcher().toString(), "cluster", "run", "mounts", "--dir=" + top),
          log);
      progress.accept("the mounts come back when a master leads; the log of that is " + log);
    }
  }

  /**
   * Mounts when a master leads, unless the mounts are given up or the machine is stopped before.
   */
  public void startWithCluster() throws IOException, UserError {
    boolean client = new Machine(cluster, progress).isClient();
    while (isAnyMissing()) {
      boolean leads = hasLeader();
      if (!client && cluster.directory().records().processes().isEmpty()) {
        throw UserError.failed("this machine is stopped; next: lockstep cluster start");
      }
      if (leads) {
        mountInTurn();
        return;
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
  }

  private boolean isAnyMissing() throws IOException {
    return !StoppedMount.of(state, cluster.directory().top()).isEmpty();
  }

  /** A refusal counts, too: the mount will report it. */
  private boolean hasLeader() throws IOException, UserError {
    List<String> masters = List.of(cluster.directory().masterAddress().split(","));
    try (AdminConnection connection =
        AdminConnection.open(new ClusterAddress(masters, cluster.directory().secretFile()))) {
      connection.status(ASK_NS);
      return true;
    } catch (Outcome e) {
      return e.code().advice() != ErrorCode.Advice.RETRY;
    }
  }

  /** A repeated start may meet the process that the first one has left. */
  private void mountInTurn() throws IOException, UserError {
    Path turn = cluster.directory().run().resolve("mounting");
    long deadlineNs = System.nanoTime() + LOCK_NS;
    if (Files.notExists(turn) && !isAnyMissing()) {
      return;
    }
    PrivateDirectory.make(turn);
    while (System.nanoTime() - deadlineNs < 0) {
      try (DirectoryLock lock = DirectoryLock.tryLock(turn)) {
        if (lock != null) {
          mountAll();
          return;
        }
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
    throw UserError.failed("another start is still mounting the volumes; next: lockstep doctor");
  }

  /** Tries all, and then fails if one is still missing. */
  private void mountAll() throws IOException, UserError {
    List<String> failures = new ArrayList<>();
    for (StoppedMount mount : StoppedMount.of(state, cluster.directory().top())) {
      if (!mount.isBare()) {
        mount.forget(state);
        continue;
      }
      progress.accept("mounting " + mount.directory());
      String said = runMount(mount);
      if (new MountPoint(mount.directory()).isThere()) {
        mount.asRestored().write(state);
      } else {
        mount.write(state);
        protect(mount);
        failures.add(mount.directory() + " is not mounted again: " + said);
      }
    }
    if (!failures.isEmpty()) {
      throw UserError.failed(
          "%s; mend that and repeat this command, or give the mount up with lockstep umount DIR",
          String.join("; ", failures));
    }
  }

  private static String runMount(StoppedMount mount) throws IOException, UserError {
    return lastLine(
        "bash",
        "-c",
        SCRIPT + " " + mount.arguments(),
        LocalCluster.launcher().toString(),
        mount.machine().toString(),
        mount.directory().toString());
  }

  private static String lastLine(String... words) throws IOException {
    Process command = new ProcessBuilder(words).redirectErrorStream(true).start();
    command.getOutputStream().close();
    try (BufferedReader output = command.inputReader(StandardCharsets.UTF_8)) {
      return output.lines().reduce("", (_, later) -> later).replaceFirst("^lockstep: ", "");
    }
  }
}
