package io.lockstep.csi.controller;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.ClaimSize;
import io.lockstep.csi.claim.ClassParameters;
import io.lockstep.csi.claim.MountAccess;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.message.CreateVolumeRequest;
import io.lockstep.csi.message.CreateVolumeResponse;
import io.lockstep.csi.message.Volume;
import io.lockstep.csi.message.VolumeContentSource;
import io.lockstep.csi.rpc.CallDeadline;
import io.lockstep.csi.rpc.Refusals;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.ChangeVolume;
import io.lockstep.wire.message.CloneRecord;
import io.lockstep.wire.message.CloneSnapshot;
import io.lockstep.wire.message.CreateVolume;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * One {@code CreateVolume}. A single log entry begins the volume with its owner, quota and source,
 * and the master finishes it. So a repeated call only has to compare, and to wait. A claim is
 * cloned through a snapshot, the <i>bridge</i>, which the last call deletes. If that call never
 * comes, {@link AbandonedClones} cleans up.
 *
 * <p>Confined to the thread of the call.
 */
final class NewVolume {
  private final VolumeClient cluster;
  private final String name;
  private final ClaimSize size;
  private final ClassParameters parameters;
  private final VolumeContentSource content;

  /** Null for an empty volume. */
  private final @Nullable SnapshotHandle source;

  private NewVolume(VolumeClient cluster, CreateVolumeRequest request) throws StatusException {
    this.cluster = cluster;
    this.name = ClaimNames.volume(request.getName());
    this.size = ClaimSize.of(request.getCapacityRange());
    this.parameters = ClassParameters.of(request.getParametersMap());
    this.content = request.getVolumeContentSource();
    this.source =
        switch (content.getTypeCase()) {
          case SNAPSHOT -> SnapshotHandle.parse(content.getSnapshot().getSnapshotId());
          case VOLUME ->
              new SnapshotHandle(
                  VolumeHandle.parse(content.getVolume().getVolumeId()), ClaimNames.bridgeTo(name));
          case TYPE_NOT_SET -> null;
        };
    MountAccess.check(VolumeCalls.atLeastOne(request.getVolumeCapabilitiesList()), parameters);
  }

  static CreateVolumeResponse create(VolumeClient cluster, CreateVolumeRequest request)
      throws StatusException, Outcome {
    NewVolume wanted = new NewVolume(cluster, request);
    Volume.Builder volume =
        VolumeCalls.describe(wanted.ensure())
            .putAllVolumeContext(wanted.parameters.context(request.getVolumeCapabilitiesList()));
    if (wanted.source != null) {
      volume.setContentSource(wanted.content);
    }
    return CreateVolumeResponse.newBuilder().setVolume(volume).build();
  }

  private VolumeRow ensure() throws StatusException, Outcome {
    CallDeadline patience = new CallDeadline();
    Optional<VolumeRow> found = cluster.named(name);
    while (found.filter(VolumeClient::isDeleted).isPresent()) {
      patience.pause("a former volume " + name + " is being deleted");
      found = cluster.named(name);
    }
    if (found.isPresent()) {
      compare(found.get());
    } else if (source == null) {
      beginEmpty();
    } else {
      beginClone();
    }
    VolumeRow made = awaitLive(patience);
    if (source != null) {
      finishClone(made);
      removeBridge();
    }
    return made;
  }

  /** Names a class only if it differs from the inherited one. */
  private VolumeOptions options(String inheritedClass) {
    VolumeOptions.Builder options = options().toBuilder();
    if (!parameters.diskClass().equals(inheritedClass)) {
      options.setDiskClass(parameters.diskClass());
    }
    return options.build();
  }

  private VolumeOptions options() {
    return VolumeOptions.newBuilder()
        .setOwner(cluster.owner())
        .setQuotaBytes(size.quotaBytes())
        .setSource(Objects.toString(source, ""))
        .build();
  }

  private void compare(VolumeRow found) throws StatusException {
    VolumeOptions has = found.getOptions();
    if (!cluster.owns(found)
        || !has.hasSource()
        || !has.getSource().equals(options().getSource())) {
      throw refusal(
          Status.ALREADY_EXISTS,
          "volume %s exists, and was made by somebody else, or from another source",
          name);
    }
    if (!has.getDiskClass().equals(parameters.diskClass())) {
      throw refusal(
          Status.ALREADY_EXISTS,
          "volume %s exists, with the disk class \"%s\"",
          name,
          has.getDiskClass());
    }
    if (!size.accepts(has.getQuotaBytes()) || (source == null && !hasItsReplicas(found))) {
      throw refusal(
          Status.ALREADY_EXISTS,
          "volume %s exists, with %d bytes and %d replicas",
          name,
          has.getQuotaBytes(),
          found.getReplicas());
    }
  }

  private boolean hasItsReplicas(VolumeRow volume) {
    return volume.getReplicas() == parameters.replicas()
        && volume.getMinReplicas() == parameters.minReplicas();
  }

  private void beginEmpty() throws Outcome {
    cluster.ask(
        Request.newBuilder()
            .setCreateVolume(
                CreateVolume.newBuilder()
                    .setName(name)
                    .setReplicas(parameters.replicas())
                    .setMinReplicas(parameters.minReplicas())
                    .setOptions(options(""))
                    .setRequestId(AdminConnection.newRequestId())));
  }

  private void beginClone() throws StatusException, Outcome {
    VolumeRow origin = cluster.get(source.volume());
    long heldBytes =
        content.hasVolume()
            ? Math.min(origin.getChargedBytes(), origin.getOptions().getQuotaBytes())
            : cluster
                .snapshot(source)
                .filter(SnapshotRow::hasChargedBytes)
                .map(row -> ClaimSize.toRestore(origin, row))
                .orElse(0L);
    if (size.quotaBytes() != 0 && size.quotaBytes() < heldBytes) {
      removeBridge();
      throw refusal(
          Status.OUT_OF_RANGE,
          "the size is %d bytes, and the source holds %d: ask for more",
          size.quotaBytes(),
          heldBytes);
    }
    if (content.hasVolume()) {
      cluster.ensureSnapshot(source);
    }
    CloneSnapshot.Builder clone =
        CloneSnapshot.newBuilder()
            .setVolume(origin.getName())
            .setName(source.name())
            .setNewVolume(name)
            .setOptions(options(origin.getOptions().getDiskClass()))
            .setRequestId(AdminConnection.newRequestId());
    try {
      cluster.ask(Request.newBuilder().setCloneSnapshot(clone));
    } catch (Outcome e) {
      // The clone may have begun all the same, and then its bridge marks it as unfinished.
      if (Refusals.isFinal(e)) {
        removeBridge();
      }
      throw e;
    }
  }

  private VolumeRow awaitLive(CallDeadline patience) throws StatusException, Outcome {
    for (; ; patience.pause("volume " + name + " is being made")) {
      Optional<VolumeRow> found = cluster.named(name).filter(row -> !VolumeClient.isDeleted(row));
      if (found.isEmpty()) {
        removeBridge();
        throw refusal(Status.INTERNAL, "volume %s was not made: %s", name, failure());
      }
      if (VolumeClient.isLive(found.get())) {
        return found.get();
      }
    }
  }

  private String failure() throws Outcome {
    List<CloneRecord> clones =
        source == null ? List.of() : cluster.history(source.volume()).getClonesList();
    return clones.stream()
        .filter(clone -> clone.getNewName().equals(name))
        .map(CloneRecord::getFailure)
        .reduce("see lockstep events", (_, later) -> later);
  }

  /** A clone begins with the replicas of its origin. */
  private void finishClone(VolumeRow made) throws StatusException {
    if (!hasItsReplicas(made)) {
      try {
        cluster.ask(
            Request.newBuilder()
                .setChangeVolume(
                    ChangeVolume.newBuilder()
                        .setName(name)
                        .setReplicas(parameters.replicas())
                        .setMinReplicas(parameters.minReplicas())));
      } catch (Outcome e) {
        throw unfinished(e);
      }
    }
  }

  private void removeBridge() throws StatusException {
    if (content.hasVolume()) {
      try {
        cluster.deleteSnapshot(source);
      } catch (Outcome e) {
        throw unfinished(e);
      }
    }
  }

  /** After any other code, Kubernetes might forget what exists already. */
  private StatusException unfinished(Outcome cause) {
    return refusal(Status.UNAVAILABLE, "volume %s is not finished: %s", name, cause.getMessage());
  }
}
