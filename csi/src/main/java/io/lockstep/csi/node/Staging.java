package io.lockstep.csi.node;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.MountAccess;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.ClusterLogin;
import io.lockstep.csi.rpc.CallDeadline;
import io.lockstep.fs.fuse.KilledMount;
import io.lockstep.fs.fuse.Liveness;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.mounts.MountPoint;
import io.lockstep.tools.mounts.MountServer;
import io.lockstep.tools.process.PrivateDirectory;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.tools.records.ReadyFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps one mount of each volume that the node's pods use. Its caller has the turn of that volume.
 * Immutable.
 */
final class Staging {
  private static final Logger LOG = LoggerFactory.getLogger(Staging.class);

  /** A third of its life. The mount finds the next one in the same file. */
  private static final Duration CERTIFICATE_AGE_MAX = Duration.ofDays(30);

  private final Path stages;
  private final Path records;
  private final MountCommands commands;
  private final ClusterLogin login;

  Staging(Path state, @Nullable Path holder, ClusterLogin login) throws IOException {
    this.stages = state.resolve("stages");
    this.records = MountRecord.stateIn(state);
    this.commands = new MountCommands(state, holder);
    this.login = login;
    PrivateDirectory.make(stages);
  }

  /** Also waits for a command that a former process of the driver has left running. */
  private StageFiles filesOf(Path point) throws IOException {
    StageFiles files = new StageFiles(stages.resolve(ClaimNames.digest(point.toString())));
    MountCommands.awaitFormer(files);
    return files;
  }

  /** Leaves out unreadable records, so that they hold up no other mount. */
  List<Stage> all() throws IOException {
    List<Stage> all = new ArrayList<>();
    for (Path directory : DurableFiles.list(stages)) {
      try {
        new StageFiles(directory).read().ifPresent(all::add);
      } catch (IOException e) {
        LOG.warn(
            "the mount of {} is neither renewed nor upgraded: {}",
            directory,
            Shell.oneLine(e.toString()));
      }
    }
    return all;
  }

  /**
   * Frees the pods that hang in a killed mount of this driver. Needs no turn, because the call that
   * has the turn may hang there, too.
   */
  void freeKilled() throws IOException {
    KilledMount.free(point -> Files.exists(stages.resolve(ClaimNames.digest(point))));
  }

  /** Without its files, a killed mount would no longer count as this driver's. */
  private void forget(StageFiles files) throws IOException {
    freeKilled();
    files.delete();
  }

  /** Mounts the volume unless it is mounted there. Replaces a dead mount. */
  Stage ensure(String handle, Path point, MountAccess access)
      throws StatusException, Outcome, UserError, IOException {
    StageFiles files = filesOf(point);
    if (MountTable.read().on(point).isPresent()) {
      Stage stage =
          files
              .read()
              .filter(found -> found.handle().equals(handle))
              .orElseThrow(
                  () -> refusal(Status.ALREADY_EXISTS, "something else is mounted on %s", point));
      Liveness liveness = Liveness.of(point);
      if (liveness == Liveness.ANSWERS) {
        return stage;
      }
      if (liveness == Liveness.SILENT) {
        throw refusal(
            Status.UNAVAILABLE, "the mount of %s does not answer: see %s", handle, files.log());
      }
      new MountPoint(point).unmount(MountPoint.How.LAZY);
    }
    try {
      return mount(handle, point, access, files);
    } catch (Outcome | UserError e) {
      // After a plain refusal, the kubelet does not unstage.
      if (MountTable.read().on(point).isEmpty()) {
        forget(files);
      }
      throw e;
    }
  }

  private Stage mount(String handle, Path point, MountAccess access, StageFiles files)
      throws StatusException, Outcome, UserError, IOException {
    VolumeHandle named = VolumeHandle.parse(handle);
    long volume = login.idOf(named);
    Files.createDirectories(files.directory());
    ClusterAddress address = login.forMount(volume, files.certificate());
    Stage stage = Stage.of(handle, volume, point.toString(), access.options());
    files.write(stage);
    commands.run(
        files,
        "mount",
        "--master=" + String.join(",", address.masters()),
        "--secret-file=" + address.secretFile().toAbsolutePath(),
        "--log-file=" + files.log(),
        "-o",
        String.join(",", stage.options()),
        "--",
        named.name(),
        stage.point());
    LOG.info("{} is mounted, and logs to {}", handle, files.log());
    return stage;
  }

  /**
   * Succeeds only when the mount's process has sent all writes to the replicas and ended, however
   * many calls that takes. Fails once if they may lack a write.
   */
  void remove(String handle, Path point) throws StatusException, UserError, IOException {
    StageFiles files = filesOf(point);
    if (isOfAnother(files, handle)) {
      return;
    }
    if (MountTable.read().ofLockstepOn(point).isPresent()) {
      Files.createDirectories(files.directory());
      try {
        String said = commands.run(files, "umount", point.toString());
        LOG.info("{} is unmounted {}", Shell.oneLine(handle), Shell.oneLine(said));
      } catch (UserError e) {
        // The next call deletes that file.
        LOG.warn(
            "the log of the mount ends with: {}",
            Program.run("tail", "--lines=50", files.log().toString()).output());
        throw e;
      }
    }
    awaitEnd(handle, point);
    forget(files);
  }

  private List<ReadyFile> processesOf(Path point) throws IOException {
    return MountRecord.live(records).stream()
        .filter(each -> each.address().equals(point.toString()))
        .toList();
  }

  /**
   * A process outlives its unmounting during an outage, or if a container has a copy of the mount.
   */
  private void awaitEnd(String handle, Path point) throws StatusException, UserError, IOException {
    List<ReadyFile> left = processesOf(point);
    if (!left.isEmpty() && Files.deleteIfExists(point)) {
      // That has detached the copies in other mount namespaces.
      Files.createDirectory(point);
    }
    CallDeadline patience = new CallDeadline();
    for (ReadyFile each : left) {
      MountServer server = new MountServer(records, each);
      while (!server.processes().isEmpty()) {
        patience.pause(
            "process %d still has writes of %s for the replicas, or serves a bind mount"
                .formatted(each.process().pid(), handle));
      }
      if (server.takeLoss()) {
        throw UserError.failed("%s is unmounted, but its last changes may be lost", handle);
      }
    }
  }

  private static boolean isOfAnother(StageFiles files, String handle) {
    try {
      return files.read().filter(stage -> !stage.handle().equals(handle)).isPresent();
    } catch (IOException _) {
      // Unstaging is the way to get rid of a damaged record.
      return false;
    }
  }

  /**
   * Renews the certificate of a mount in time, and upgrades its process. Returns whether it did the
   * latter.
   */
  boolean refresh(Path point) throws UserError, Outcome, IOException {
    StageFiles files = filesOf(point);
    Stage stage = files.read().orElse(null);
    if (stage != null && Liveness.of(point) == Liveness.DEAD) {
      // A restarted kubelet fails on a dead mount before it calls the driver.
      new MountPoint(point).unmount(MountPoint.How.LAZY);
    }
    if (stage == null || MountTable.read().ofLockstepOn(point).isEmpty()) {
      // The node has restarted, or a call was cut off. The next call begins anew.
      if (processesOf(point).isEmpty()) {
        forget(files);
      }
      return false;
    }
    if (Files.exists(files.certificate())
        && Files.getLastModifiedTime(files.certificate())
            .toInstant()
            .plus(CERTIFICATE_AGE_MAX)
            .isBefore(Instant.now())) {
      login.forMount(stage.volume(), files.certificate());
    }
    if (stage.equals(stage.upgraded()) || !stage.options().contains("handover")) {
      return false;
    }
    commands.run(files, "mount", "upgrade", stage.point());
    files.write(stage.upgraded());
    return true;
  }
}
