package io.lockstep.tools.machine;

import io.lockstep.core.Outcome;
import io.lockstep.core.Phrases;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.VolumesToPurge;
import io.lockstep.tools.disks.StoredDaemon;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether a cluster may end with this machine: it has no other machine, and no file that
 * anybody could still get from it. Immutable.
 */
record ClusterTeardown(ClusterDirectory directory, String machine) {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(30);

  /** Fails unless the cluster may end. */
  void check(AdminConnection connection, ClusterStatusReply status, List<MasterRow> masters)
      throws UserError, Outcome {
    check(status, masters);
    for (VolumeRow volume : status.getVolumesList()) {
      Request list =
          Request.newBuilder()
              .setListSnapshots(ListSnapshots.newBuilder().setVolume(volume.getName()))
              .build();
      if (volume.getState().equals("LIVE")
          && connection.ask(list, ASK_NS).getListSnapshots().getSnapshotsList().stream()
              .anyMatch(each -> !each.getState().equals("DELETING"))) {
        throw needed(volume, "snapshots");
      }
    }
  }

  void check(ClusterStatusReply status, List<MasterRow> masters) throws UserError {
    Set<String> others = new TreeSet<>();
    masters.forEach(row -> others.add(row.getMaster()));
    status
        .getDaemonsList()
        .forEach(row -> others.add(row.getMachine().isEmpty() ? row.getName() : row.getMachine()));
    others.remove(machine);
    if (!others.isEmpty()) {
      throw UserError.failed(
          "nothing was changed, because the cluster has other machines (%s); to take one out, run lockstep cluster leave there",
          Phrases.some(List.copyOf(others), ", "));
    }
    if (StoredDaemon.awaitsStrangers(status)) {
      throw UserError.failed(
          "nothing was changed, because a restored volume waits for disks; next: lockstep doctor");
    }
    for (VolumeRow volume : status.getVolumesList()) {
      if (volume.getInodes() > 0 && !volume.getState().equals("DELETING")) {
        throw needed(volume, "files");
      }
    }
  }

  /**
   * The deleted volumes that would go, in words. Fails for one that may have been in use after a
   * backup.
   */
  static Optional<String> loss(VolumesToPurge deleted) throws UserError {
    for (VolumeRow volume : deleted.rows()) {
      if (volume.getDeletion().getHeld()) {
        throw UserError.failed(
            "nothing was changed, because the restored volume %s may have been undeleted after the backup; to give it up: lockstep volume delete %s --id %d --now",
            volume.getName(), volume.getName(), volume.getVolume());
      }
    }
    return deleted.loss();
  }

  private static UserError needed(VolumeRow volume, String what) {
    return UserError.failed(
        "nothing was changed, because volume %s has %s; copy what you need, and delete that volume first",
        volume.getName(), what);
  }

  /** Fails if a mount could still create a file. Those of this machine must have ended. */
  void refuseIfMounted(ClusterStatusReply status) throws UserError {
    if (status.getSessionsCount() > 0) {
      throw UserError.failed(
          "the cluster stays, because %s has mounted volume %s; unmount it, and repeat this command",
          status.getSessions(0).getHost(), status.getSessions(0).getVolume());
    }
  }

  /** The daemons that have reported to this cluster, and keep nothing in quarantine. */
  Set<UUID> emptyDaemons(ClusterStatusReply status) throws IOException {
    Set<UUID> empty = new HashSet<>();
    for (String role : directory.storages()) {
      Path quarantine = directory.data(role).resolve("quarantine");
      if (Files.notExists(quarantine) || LocalDisks.isEmptyDirectory(quarantine)) {
        StoredDaemon.in(directory.data(role))
            .filter(daemon -> daemon.row(status).filter(DaemonRow::getAlive).isPresent())
            .ifPresent(daemon -> empty.add(daemon.id()));
      }
    }
    return empty;
  }
}
