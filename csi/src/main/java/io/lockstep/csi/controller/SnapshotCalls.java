package io.lockstep.csi.controller;

import static io.lockstep.csi.rpc.Refusals.refusal;

import com.google.protobuf.Timestamp;
import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.ClaimSize;
import io.lockstep.csi.claim.ClassParameters;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.message.CreateSnapshotRequest;
import io.lockstep.csi.message.CreateSnapshotResponse;
import io.lockstep.csi.message.DeleteSnapshotRequest;
import io.lockstep.csi.message.DeleteSnapshotResponse;
import io.lockstep.csi.message.ListSnapshotsRequest;
import io.lockstep.csi.message.ListSnapshotsResponse;
import io.lockstep.csi.message.Snapshot;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** The calls about snapshots. Immutable. */
final class SnapshotCalls {
  /** A volume, and how the caller names it. */
  private record Source(VolumeHandle handle, VolumeRow row) {}

  private SnapshotCalls() {}

  static CreateSnapshotResponse create(VolumeClient cluster, CreateSnapshotRequest request)
      throws StatusException, Outcome {
    SnapshotHandle wanted =
        new SnapshotHandle(
            VolumeHandle.parse(request.getSourceVolumeId()),
            ClaimNames.snapshot(request.getName()));
    ClassParameters.refuseUnknown(request.getParametersMap(), List.of());
    VolumeRow volume = cluster.get(wanted.volume());
    // In CSI, all volumes share the names of snapshots.
    for (VolumeRow other : cluster.ownVolumesThatMayHave(wanted.name())) {
      if (!wanted.volume().names(other)
          && cluster
              .snapshot(new SnapshotHandle(VolumeHandle.of(other), wanted.name()))
              .isPresent()) {
        throw refusal(
            Status.ALREADY_EXISTS,
            "snapshot %s exists, of volume %s",
            request.getName(),
            other.getName());
      }
    }
    return CreateSnapshotResponse.newBuilder()
        .setSnapshot(describe(new Source(wanted.volume(), volume), cluster.ensureSnapshot(wanted)))
        .build();
  }

  static DeleteSnapshotResponse delete(VolumeClient cluster, DeleteSnapshotRequest request)
      throws StatusException, Outcome {
    cluster.deleteSnapshot(SnapshotHandle.parse(request.getSnapshotId()));
    return DeleteSnapshotResponse.getDefaultInstance();
  }

  static ListSnapshotsResponse list(VolumeClient cluster, ListSnapshotsRequest request)
      throws StatusException, Outcome {
    List<Snapshot> found = new ArrayList<>();
    for (Source volume : volumes(cluster, request)) {
      cluster.snapshots(volume.handle).stream()
          .map(row -> describe(volume, row))
          .filter(each ->
              matches(request.getSnapshotId(), each.getSnapshotId())
                  && matches(request.getSourceVolumeId(), each.getSourceVolumeId()))
          .forEach(found::add);
    }
    ListPage<Snapshot> page =
        ListPage.of(
            found,
            each -> ClaimNames.digest(each.getSnapshotId()),
            request.getStartingToken(),
            request.getMaxEntries());
    ListSnapshotsResponse.Builder answer =
        ListSnapshotsResponse.newBuilder().setNextToken(page.nextToken());
    page.entries().forEach(each -> answer.addEntriesBuilder().setSnapshot(each));
    return answer.build();
  }

  private static boolean matches(String wanted, String found) {
    return wanted.isEmpty() || wanted.equals(found);
  }

  private static List<Source> volumes(VolumeClient cluster, ListSnapshotsRequest request)
      throws StatusException, Outcome {
    if (request.getSnapshotId().isEmpty() && request.getSourceVolumeId().isEmpty()) {
      return cluster.ownVolumes().stream()
          .map(row -> new Source(VolumeHandle.of(row), row))
          .toList();
    }
    VolumeHandle named =
        request.getSnapshotId().isEmpty()
            ? VolumeHandle.parse(request.getSourceVolumeId())
            : SnapshotHandle.parse(request.getSnapshotId()).volume();
    return cluster.find(named).map(row -> new Source(named, row)).stream().toList();
  }

  private static Snapshot describe(Source volume, SnapshotRow row) {
    Instant created = Instant.ofEpochMilli(row.getCreatedMs());
    return Snapshot.newBuilder()
        .setSnapshotId(new SnapshotHandle(volume.handle, row.getName()).toString())
        .setSourceVolumeId(volume.handle.toString())
        .setSizeBytes(ClaimSize.toRestore(volume.row, row))
        .setCreationTime(
            Timestamp.newBuilder().setSeconds(created.getEpochSecond()).setNanos(created.getNano()))
        .setReadyToUse(VolumeClient.isReady(row))
        .build();
  }
}
