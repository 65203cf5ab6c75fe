package io.lockstep.csi.cluster;

import io.grpc.StatusException;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.rpc.CallDeadline;
import io.lockstep.metadata.catalogue.VolumeOperations;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.DeleteSnapshot;
import io.lockstep.wire.message.DeleteVolume;
import io.lockstep.wire.message.GetVolume;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.ListSnapshotsReply;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Optional;

/** The requests of one call to the masters. Confined to the thread of that call. */
public final class VolumeClient implements AutoCloseable {
  private final AdminConnection connection;
  private final String owner;

  VolumeClient(AdminConnection connection, String owner) {
    this.connection = connection;
    this.owner = owner;
    connection.actFrom("for Kubernetes");
  }

  /** The name under which the driver owns volumes. */
  public String owner() {
    return owner;
  }

  public boolean owns(VolumeRow volume) {
    return volume.getOptions().getOwner().equals(owner);
  }

  public static boolean isLive(VolumeRow volume) {
    return volume.getState().equals("LIVE");
  }

  public static boolean isDeleted(VolumeRow volume) {
    return volume.getState().equals("DELETING");
  }

  public Reply ask(Request.Builder request) throws Outcome {
    return connection.ask(request.build(), Times.DEFAULT.operationNs());
  }

  /** Empty if the request names something that does not exist. */
  private Optional<Reply> askIfThere(Request.Builder request) throws Outcome {
    try {
      return Optional.of(ask(request));
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND) {
        return Optional.empty();
      }
      throw e;
    }
  }

  /** In any state. */
  public Optional<VolumeRow> named(String name) throws Outcome {
    return VolumeOperations.badName(name) != null
        ? Optional.empty()
        : askIfThere(Request.newBuilder().setGetVolume(GetVolume.newBuilder().setName(name)))
            .map(reply -> reply.getVolume().getVolume());
  }

  public Optional<VolumeRow> find(VolumeHandle handle) throws Outcome {
    return named(handle.name()).filter(handle::names).filter(VolumeClient::isLive);
  }

  public VolumeRow get(VolumeHandle handle) throws Outcome {
    return find(handle)
        .orElseThrow(() ->
            new Outcome(
                ErrorCode.NOT_FOUND,
                "there is no volume '" + handle + "': see lockstep volume list"));
  }

  /** Also with its files and snapshots. */
  public void delete(VolumeRow volume) throws Outcome {
    ask(
        Request.newBuilder()
            .setDeleteVolume(
                DeleteVolume.newBuilder()
                    .setName(volume.getName())
                    .setVolume(volume.getVolume())
                    .setForce(true)));
  }

  public List<VolumeRow> ownVolumes() throws Outcome {
    return ownVolumesThatMayHave("");
  }

  /** Those with a snapshot whose name begins so. */
  public List<VolumeRow> ownVolumesThatMayHave(String snapshotPrefix) throws Outcome {
    return ask(
            Request.newBuilder()
                .setListVolumes(ListVolumes.newBuilder().setSnapshotPrefix(snapshotPrefix)))
        .getListVolumes()
        .getVolumesList()
        .stream()
        .filter(this::owns)
        .filter(VolumeClient::isLive)
        .toList();
  }

  /** The snapshots and clones of a volume; none if it is gone. */
  public ListSnapshotsReply history(VolumeHandle volume) throws Outcome {
    return askIfThere(
            Request.newBuilder()
                .setListSnapshots(ListSnapshots.newBuilder().setVolume(volume.name())))
        .orElse(Replies.OK)
        .getListSnapshots();
  }

  /** Without those that are being deleted. */
  public List<SnapshotRow> snapshots(VolumeHandle volume) throws Outcome {
    return history(volume).getSnapshotsList().stream()
        .filter(row -> !row.getState().equals("DELETING"))
        .toList();
  }

  public Optional<SnapshotRow> snapshot(SnapshotHandle handle) throws Outcome {
    return snapshots(handle.volume()).stream()
        .filter(row -> row.getName().equals(handle.name()))
        .findFirst();
  }

  /** Makes the snapshot unless it exists, and waits until it is durable. */
  public SnapshotRow ensureSnapshot(SnapshotHandle handle) throws Outcome, StatusException {
    for (CallDeadline patience = new CallDeadline();
        ;
        patience.pause("snapshot " + handle + " is being made")) {
      Optional<SnapshotRow> found = snapshot(handle);
      if (found.isEmpty()) {
        CreateSnapshot.Builder create =
            CreateSnapshot.newBuilder()
                .setVolume(handle.volume().name())
                .setName(handle.name())
                .setRequestId(AdminConnection.newRequestId());
        return ask(Request.newBuilder().setCreateSnapshot(create)).getSnapshot().getSnapshot();
      }
      if (isReady(found.get())) {
        return found.get();
      }
    }
  }

  public static boolean isReady(SnapshotRow snapshot) {
    return snapshot.getState().equals("READY");
  }

  /** Does nothing if it is gone, or if its volume is. */
  public void deleteSnapshot(SnapshotHandle handle) throws Outcome {
    if (find(handle.volume()).isPresent()) {
      askIfThere(
          Request.newBuilder()
              .setDeleteSnapshot(
                  DeleteSnapshot.newBuilder()
                      .setVolume(handle.volume().name())
                      .setName(handle.name())));
    }
  }

  @Override
  public void close() {
    connection.close();
  }
}
