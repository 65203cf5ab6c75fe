package io.lockstep.tools.quickstart;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.core.Times;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.Upgrade;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.tools.local.DirectoryOwners;
import io.lockstep.tools.local.LocalCluster;
import io.lockstep.tools.local.LocalMirrorService;
import io.lockstep.tools.local.LocalProcesses;
import io.lockstep.tools.mounts.MountFlags;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.ProcessIdentity;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Runs masters, three storage daemons and one mount as processes of this machine. Starting works
 * whether none, some or all of them run: it starts the dead ones and leaves the live ones alone.
 * Confined to its caller.
 */
public final class Quickstart {
  /** The mount starts beside the daemons, and has to outwait all steps before its volume exists. */
  private static final String MOUNT_WAIT = "--wait=1h";

  /** The session of an older mount that was killed prevents a raise until it ends. */
  private static final long DEAD_SESSION_NS = Times.DEFAULT.leaseLifeNs() * 3 / 2;

  private final LocalCluster cluster;
  private final ClusterDirectory directory;
  private final Consumer<String> progress;

  /**
   * @param progress receives each step, in words
   */
  public Quickstart(LocalCluster cluster, Consumer<String> progress) {
    this.cluster = cluster;
    this.directory = cluster.directory();
    this.progress = progress;
  }

  /**
   * Starts all processes that do not run, and waits until they are ready.
   *
   * @param masters how many masters there should be; fewer than there are = as many as there are
   */
  public void start(Path mountPoint, int masters) throws IOException, UserError, Outcome {
    DirectoryOwners.of(directory).check(directory);
    if (!Files.exists(directory.run())) {
      // Check the mount point first, so that a refused start leaves nothing behind.
      prepareFresh(new MountPoint(mountPoint));
    }
    if (!directory.isShared()) {
      PrivateDirectory.make(directory.top());
    }
    PrivateDirectory.make(directory.run());
    try (FileChannel channel =
            FileChannel.open(
                directory.run().resolve("lock"),
                StandardOpenOption.CREATE,
                StandardOpenOption.WRITE);
        FileLock lock = channel.tryLock()) {
      if (lock == null) {
        throw UserError.failed(
            "another quickstart is at work in %s; wait for it, or end it with Ctrl-C",
            directory.top());
      }
      startLocked(mountPoint, masters);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.TIMED_OUT) {
        throw e;
      }
      throw Masters.unfinished(e);
    }
  }

  private void startLocked(Path mountPoint, int masters) throws IOException, UserError, Outcome {
    refuseIfStuck();
    MountPoint mount = new MountPoint(mountPoint);
    boolean mounted = prepareMount(mount);
    SecretFile.ensure(directory.secretFile());
    boolean old = cluster.levelToMigrate().isPresent();
    String master = new Masters(cluster).start(masters, progress);
    ClusterAddress address = new ClusterAddress(List.of(master.split(",")), directory.secretFile());
    if (old) {
      cluster.repeatWhileSlow(() -> migrate(address));
    }
    for (String role : directory.storages()) {
      if (cluster.needsStart(role, progress)) {
        progress.accept("starting " + role);
        cluster.startStorage(role, master);
      }
    }
    new LocalMirrorService(cluster, progress).maybeStart();
    if (!mounted) {
      progress.accept("starting mount on " + mount.directory());
      directory.keepMountPoint(mount.directory());
      cluster.startMount(
          ClusterDirectory.MOUNT, master, DemoVolume.NAME, mount.directory(), List.of(MOUNT_WAIT));
    }
    for (String role : directory.roles()) {
      if (!role.equals(ClusterDirectory.MOUNT) && !directory.disks().isMissing(role)) {
        Masters.awaitReady(cluster, role);
      }
    }
    try (AdminConnection connection = AdminConnection.open(address)) {
      cluster.repeatWhileSlow(() -> DemoVolume.ensure(connection, progress));
    }
    progress.accept("waiting for the mount");
    Masters.awaitReady(cluster, ClusterDirectory.MOUNT);
    directory.becomeLatest();
    try (AdminConnection connection = AdminConnection.open(address)) {
      cluster.repeatWhileSlow(() -> LostDisks.rebuild(connection, progress));
      cluster.repeatWhileSlow(() -> raiseLevel(connection, mounted ? 0 : DEAD_SESSION_NS));
    }
  }

  /** Comes before the storage daemons and the mount, which the leader would refuse. */
  private void migrate(ClusterAddress address) throws IOException, UserError, Outcome {
    for (String role : directory.masters()) {
      Masters.awaitReady(cluster, role);
    }
    // The log also has the mounts that were killed, and their unsent work has died with them.
    boolean allDead =
        cluster.live(ClusterDirectory.MOUNT).isEmpty()
            && new LocalProcesses(cluster, _ -> {}).mounts().isEmpty();
    try (AdminConnection connection = AdminConnection.open(address)) {
      if (tryMigrate(connection, allDead)) {
        progress.accept("raised the feature level to " + FeatureLevel.HIGHEST);
      }
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CONFLICT && e.code() != ErrorCode.RESOURCE_BUSY) {
        throw e;
      }
      throw UserError.failed(
          "%s; next: lockstep quickstart stop, and repeat this command", e.getMessage());
    }
  }

  /** Asks without force first, because only the refusal names the mounts. */
  private boolean tryMigrate(AdminConnection connection, boolean mayForce) throws Outcome {
    try {
      return Upgrade.maybeMigrate(connection, /* force= */ false).isPresent();
    } catch (Outcome e) {
      if (e.code() != ErrorCode.RESOURCE_BUSY || !mayForce) {
        throw e;
      }
      progress.accept(Shell.oneLine(e.getMessage()) + "; giving up their unsent work");
      return Upgrade.maybeMigrate(connection, /* force= */ true).isPresent();
    }
  }

  /** While an older process runs, the cluster works at its level, and a later start raises it. */
  private void raiseLevel(AdminConnection connection, long waitNs) throws Outcome {
    try {
      if (Upgrade.run(connection, waitNs) < FeatureLevel.HIGHEST) {
        progress.accept("raised the feature level to " + FeatureLevel.HIGHEST);
      }
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CONFLICT) {
        throw e;
      }
      progress.accept("keeping the feature level: " + Shell.oneLine(e.getMessage()));
    }
  }

  /**
   * Fails if the others would wait in vain for a process that runs: it is suspended, or the secret
   * is lost, and it would refuse all that have a new one.
   */
  private void refuseIfStuck() throws IOException, UserError {
    for (String role : directory.roles()) {
      Optional<ProcessIdentity> live = cluster.live(role);
      if (live.isPresent()) {
        directory.knownSecret();
      }
      if (live.isPresent() && live.get().isSuspended()) {
        throw UserError.failed(
            "%s is suspended and answers nobody; kill -CONT %d lets it go on",
            role, live.get().pid());
      }
    }
  }

  /** Returns whether the mount is there already. If not, prepares the directory for mounting. */
  private boolean prepareMount(MountPoint mount) throws IOException, UserError {
    Optional<Path> kept = directory.mountPoint();
    if (cluster.live(ClusterDirectory.MOUNT).isPresent()) {
      if (kept.isPresent() && !kept.get().equals(mount.directory())) {
        throw UserError.failed(
            "volume %s is mounted at %s already; stop first to mount it elsewhere",
            DemoVolume.NAME, kept.get());
      }
      if (mount.isThere()) {
        // It may not answer at the moment, if the master is away.
        return true;
      }
      // The mount is not ready yet, or was unmounted by hand: start it again.
      cluster.stop(List.of(ClusterDirectory.MOUNT));
    }
    prepareFresh(mount);
    return false;
  }

  private void prepareFresh(MountPoint mount) throws IOException, UserError {
    mount.clearIfDead(ClusterDirectory.state());
    Files.createDirectories(mount.directory());
    MountFlags.parse(mount.directory(), List.of())
        .prepare(text -> progress.accept("warning: " + text));
  }
}
