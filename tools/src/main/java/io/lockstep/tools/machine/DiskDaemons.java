package io.lockstep.tools.machine;

import io.lockstep.core.DirectoryLock;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.HiddenData;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalMirrorService;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Starts the daemon of an added disk, or the mirror service, and ends the daemon of a removed disk.
 * If systemd runs the other daemons here, it runs that one, too. Confined to its caller.
 */
public record DiskDaemons(LocalCluster cluster, Consumer<String> progress) {
  private static final long READY_NS = TimeUnit.SECONDS.toNanos(60);

  /** Returns when the master has registered the daemon. */
  public void add(Path disk) throws IOException, UserError, InterruptedException {
    ClusterDirectory directory = cluster.directory();
    Machine machine = new Machine(cluster, progress);
    if (directory.isMachine() && machine.isClient()) {
      throw UserError.failed(
          "this machine is a client and may store nothing; add the disk on a server of the cluster");
    }
    DirectoryLock lock = lock();
    try (lock) {
      String role = record(disk);
      if (cluster.needsStart(role, progress)) {
        progress.accept("starting " + name(role) + " in " + directory.data(role));
        if (isUnderSystemd()) {
          systemctl("enable", role);
        } else if (directory.isMachine()) {
          machine.startStorage(role);
        } else {
          cluster.startStorage(role, directory.masterAddress());
        }
      }
      cluster.awaitReady(role, READY_NS);
    }
  }

  /** From now on, this machine runs the mirror service. Returns when that is ready. */
  public void addMirrorService() throws IOException, UserError, InterruptedException {
    LocalMirrorService service = new LocalMirrorService(cluster, progress);
    DirectoryLock lock = lock();
    try (lock) {
      PrivateDirectory.make(cluster.directory().data(ClusterDirectory.MIRROR));
      if (service.needsStart() && isUnderSystemd()) {
        systemctl("enable", ClusterDirectory.MIRROR);
      } else {
        service.maybeStart();
      }
      service.maybeAwait();
    }
  }

  /** Returns the role of the disk. Data that is on it, or that its mount hides, comes back. */
  private String record(Path typed) throws IOException, UserError, InterruptedException {
    LocalDisks disks = new LocalDisks(cluster.directory(), progress);
    Path disk = maybeUncover(disks, typed);
    ReturningDisks returning = ReturningDisks.among(List.of(disk), cluster.directory());
    if (returning.isEmpty()) {
      return disks.add(disk);
    }
    ClusterStatusReply status = status();
    returning.check(status);
    returning.words(status).forEach(progress);
    for (DaemonRow row : returning.rows(status)) {
      for (String role : cluster.directory().storages()) {
        if (cluster.directory().disks().isMissing(role) && name(role).equals(row.getName())) {
          disks.move(role, LocalDisks.data(GivenDisk.parse(disk).directory()));
        }
      }
    }
    return disks.addOrResume(returning.withClasses(List.of(disk), status).getFirst());
  }

  /**
   * Copies the data that the mount of a known disk hides onto that disk. Returns the disk to add: a
   * directory on it, if another daemon has begun there meanwhile.
   */
  private Path maybeUncover(LocalDisks disks, Path typed)
      throws IOException, UserError, InterruptedException {
    Path data = LocalDisks.data(GivenDisk.parse(typed).directory());
    Optional<String> role = disks.roleOf(data);
    Optional<HiddenData> found = role.isPresent() ? HiddenData.at(data) : Optional.empty();
    if (found.isEmpty()) {
      return typed;
    }
    try (HiddenData hidden = found.get()) {
      Optional<StoredDaemon> daemon = hidden.daemon();
      if (daemon.isEmpty()
          || daemon.equals(StoredDaemon.in(data))
          || !isNeeded(daemon.get(), role.get())) {
        return typed;
      }
      boolean taken = Files.exists(data) && !LocalDisks.isEmptyDirectory(data);
      Path target = taken ? data.resolveSibling("uncovered").resolve(data.getFileName()) : data;
      if (!taken) {
        cluster.stop(List.of(role.get()));
      }
      if (!daemon.equals(StoredDaemon.in(target))) {
        Files.createDirectories(target.getParent());
        DurableFiles.sync(data.getParent());
        progress.accept("copying the data that the mount hides to " + target);
        progress.accept(
            "the hidden data is no longer used; to delete it: " + hidden.copyTo(target));
      }
      return taken ? target.getParent() : typed;
    }
  }

  /** The daemon of a role counts as alive for some seconds after a mount has covered its data. */
  private boolean isNeeded(StoredDaemon hidden, String role) throws IOException, UserError {
    ClusterStatusReply status = status();
    String name = name(role);
    return hidden.isMissed(status)
        || hidden.row(status).filter(row -> row.getName().equals(name)).isPresent();
  }

  private ClusterStatusReply status() throws IOException, UserError {
    try (AdminConnection connection = new KnownMasters(cluster.directory()).connect()) {
      return connection.status(READY_NS);
    } catch (Outcome e) {
      throw UserError.failed(
          "the disk has data, which only a master can judge: %s; next: lockstep doctor",
          e.getMessage());
    }
  }

  /** The role of this daemon, if it is one of several here, and a disk was ever named. */
  public Optional<String> removable(DaemonRow daemon) throws IOException, UserError {
    ClusterDirectory directory = cluster.directory();
    if (Files.notExists(directory.disks().file()) || directory.storages().size() == 1) {
      return Optional.empty();
    }
    for (String role : directory.storages()) {
      if (isSame(role, daemon)) {
        return Optional.of(role);
      }
    }
    return Optional.empty();
  }

  /** By id if that can be read: a new disk may have taken the place of the one that is meant. */
  private boolean isSame(String role, DaemonRow daemon) throws IOException, UserError {
    try {
      return StorageDirectory.daemonOf(cluster.directory().data(role))
          .equals(Convert.uuid(daemon.getDaemon()));
    } catch (IOException | Outcome _) {
      return cluster.live(role).isEmpty() && name(role).equals(daemon.getName());
    }
  }

  /** Ends the daemon, which must have no replicas, for good. Its directory stays. */
  public void remove(String role) throws IOException, UserError, InterruptedException {
    DirectoryLock lock = lock();
    try (lock) {
      cluster.stop(List.of(role));
      new LocalDisks(cluster.directory(), progress).remove(role);
      if (isUnderSystemd()) {
        systemctl("disable", role);
      }
    }
  }

  /** The same, if this daemon is one of several here, and its disk is gone. */
  public void removeIfMissing(DaemonRow daemon)
      throws IOException, UserError, InterruptedException {
    Optional<String> role = removable(daemon);
    if (role.isPresent() && cluster.directory().disks().isMissing(role.get())) {
      remove(role.get());
    }
  }

  private String name(String role) throws UserError {
    ClusterDirectory directory = cluster.directory();
    return directory.isMachine()
        ? MachineFile.read(directory.machineFile()).storageName(role)
        : role;
  }

  private DirectoryLock lock() throws IOException, UserError {
    PrivateDirectory.make(cluster.directory().run());
    DirectoryLock lock = DirectoryLock.tryLock(cluster.directory().run());
    if (lock == null) {
      throw UserError.failed(
          "another command is at work in %s; repeat this one when it has ended",
          cluster.directory().top());
    }
    return lock;
  }

  /** A process of {@code cluster run} has no file for its output. */
  private boolean isUnderSystemd() throws IOException {
    ClusterDirectory directory = cluster.directory();
    return directory.isMachine()
        && directory.records().processes().keySet().stream()
            .anyMatch(role -> Files.notExists(directory.errorFile(role)));
  }

  private void systemctl(String verb, String role) throws UserError, InterruptedException {
    List<String> command = List.of("systemctl", verb, "--now", SystemdUnits.ofRole(role));
    String text = String.join(" ", command);
    progress.accept(text);
    String failure;
    try {
      // The unit bounds the wait.
      int code = new ProcessBuilder(command).inheritIO().start().waitFor();
      if (code == 0) {
        return;
      }
      failure = "exit code " + code;
    } catch (IOException e) {
      failure = e.getMessage();
    }
    throw UserError.failed(
        "%s failed (%s); with another service manager, %s a service for: lockstep cluster run %s",
        text, failure, verb, role);
  }
}
