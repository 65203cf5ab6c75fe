package io.lockstep.tools.backup;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** What backups and restores ask the masters. Confined to the main thread. */
public record ClusterAccess(ClusterAddress address, AdminConnection connection) {
  /** Long enough for a snapshot, and for a master to restart. */
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(60);

  Reply ask(Request.Builder request) throws Outcome {
    return connection.ask(request.build(), ASK_NS);
  }

  ClusterStatusReply status() throws Outcome {
    return connection.status(ASK_NS);
  }

  static Optional<VolumeRow> volume(ClusterStatusReply status, String name) {
    return status.getVolumesList().stream().filter(row -> row.getName().equals(name)).findFirst();
  }

  /** HOST:DIRECTORY of each mount. */
  static List<String> places(ClusterStatusReply status) {
    return status.getSessionsList().stream()
        .map(row -> row.getHost() + ":" + row.getMountPoint())
        .toList();
  }

  List<SnapshotRow> snapshots(String volume) throws Outcome {
    return ask(Request.newBuilder().setListSnapshots(ListSnapshots.newBuilder().setVolume(volume)))
        .getListSnapshots()
        .getSnapshotsList()
        .stream()
        .filter(row -> !row.getState().equals("DELETING"))
        .toList();
  }

  void createSnapshot(String volume, String name) throws Outcome {
    ask(
        Request.newBuilder()
            .setCreateSnapshot(
                CreateSnapshot.newBuilder()
                    .setVolume(volume)
                    .setName(name)
                    .setRequestId(AdminConnection.newRequestId())));
  }

  /** It may be gone already. */
  void deleteSnapshot(String volume, String name) throws Outcome {
    try {
      ask(
          Request.newBuilder()
              .setDeleteSnapshot(DeleteSnapshot.newBuilder().setVolume(volume).setName(name)));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_FOUND) {
        throw e;
      }
    }
  }
}
