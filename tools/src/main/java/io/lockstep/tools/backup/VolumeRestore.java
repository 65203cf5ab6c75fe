package io.lockstep.tools.backup;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.RootOwner;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.ListOperationsReply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Fills a new volume from a backup. From its creation until all files are verified and durable, the
 * volume has a mark that keeps other mounts out (P24). Confined to the main thread.
 */
public final class VolumeRestore {
  /** Longer than the session of a killed mount lasts. */
  private static final long DELETE_NS = TimeUnit.SECONDS.toNanos(45);

  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(200);
  private static final String BARRIER = "lockstep-restore";

  private final ClusterAccess cluster;
  private final String name;
  private final Messages messages;

  /**
   * @param name of the new volume
   */
  public VolumeRestore(ClusterAccess cluster, String name, Messages messages) {
    this.cluster = cluster;
    this.name = name;
    this.messages = messages;
  }

  /**
   * @param chosen the options of the new volume
   */
  public void run(Repository repository, StoredBackup backup, int replicas, VolumeOptions chosen)
      throws UserError, IOException, Outcome {
    Path top =
        ClusterDirectory.state()
            .resolve("restore")
            .resolve(String.format("%016x-%s", cluster.status().getCluster(), name));
    try (Workspace workspace = Workspace.take(top, "restore of " + name)) {
      String place = PrivateMount.place(workspace, backup.volume());
      deletePartial(place);
      VolumeOptions.Builder options = chosen.toBuilder().setRestoredAt(place);
      CreateVolume.Builder create =
          CreateVolume.newBuilder()
              .setName(name)
              .setReplicas(replicas)
              .setRoot(RootOwner.ofThisUser())
              .setOptions(options)
              .setRequestId(AdminConnection.newRequestId());
      long id =
          cluster
              .ask(Request.newBuilder().setCreateVolume(create))
              .getVolume()
              .getVolume()
              .getVolume();
      try {
        fill(repository, backup, workspace);
        publish(id);
      } catch (UserError | Outcome e) {
        throw UserError.failed(
            "%s; volume %s stays closed: repeat this command, or delete the volume",
            e.getMessage(), name);
      }
    }
  }

  /**
   * Deletes what an earlier restore at this place has left. The master refuses that while its mount
   * has a session.
   */
  private void deletePartial(String place) throws UserError, Outcome {
    long deadlineNs = System.nanoTime() + DELETE_NS;
    for (VolumeRow there = find(); there != null; there = find()) {
      boolean deleting = there.getState().equals("DELETING");
      if (!deleting && there.getOptions().getRestoredAt().isEmpty()) {
        throw UserError.failed(
            "there is a volume named \"%s\" already: give the new one another name, with --as NAME",
            name);
      }

      // Version 0.2 said localhost if the name of its host did not resolve.
      List<String> own = List.of(place, "localhost" + place.substring(place.indexOf(':')));
      if (!deleting && !own.contains(there.getOptions().getRestoredAt())) {
        throw UserError.failed(
            "volume \"%s\" is being restored at %s; if that has ended: lockstep volume delete %s --force",
            name, there.getOptions().getRestoredAt(), name);
      }
      if (System.nanoTime() - deadlineNs >= 0) {
        throw UserError.failed(
            "volume \"%s\" is still being %s: wait, or use another name, with --as NAME",
            name, deleting ? "deleted" : "restored");
      }
      try {
        if (!deleting) {
          cluster.ask(
              Request.newBuilder()
                  .setDeleteVolume(
                      DeleteVolume.newBuilder()
                          .setName(name)
                          .setVolume(there.getVolume())
                          .setForce(true)));
        }
      } catch (Outcome e) {
        if (e.code() != ErrorCode.RESOURCE_BUSY) {
          throw e;
        }
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }

  private @Nullable VolumeRow find() throws Outcome {
    return ClusterAccess.volume(cluster.status(), name).orElse(null);
  }

  private void fill(Repository repository, StoredBackup backup, Workspace workspace)
      throws UserError, IOException, Outcome {
    try (PrivateMount mount = new PrivateMount(cluster, name, workspace, backup.volume())) {
      repository.restore(backup, List.of(), workspace.files(), mount.ended());
      // restic 0.14 ignores these errors.
      ListOperationsReply report = mount.report();
      long failed =
          report.getFailedOrDefault("SETATTR", 0) + report.getFailedOrDefault("SETXATTR", 0);
      if (failed > 0) {
        throw UserError.failed("%d attributes of files could not be set", failed);
      }
      mount.finish();
    }
  }

  private void publish(long id) throws UserError, Outcome {
    messages.progress().accept("making the files durable");
    // A snapshot returns when all bytes would survive a power cut.
    cluster.createSnapshot(name, BARRIER);
    cluster.deleteSnapshot(name, BARRIER);
    VolumeRow there = find();
    if (there == null || there.getVolume() != id) {
      throw UserError.failed("the volume was deleted meanwhile");
    }
    cluster.ask(
        Request.newBuilder()
            .setConfigureVolume(
                ConfigureVolume.newBuilder()
                    .setName(name)
                    .setOptions(VolumeOptions.newBuilder().setRestoredAt(""))));
  }
}
