package io.lockstep.csi.controller;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.ClaimSize;
import io.lockstep.csi.claim.ClassParameters;
import io.lockstep.csi.claim.MountAccess;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.message.ControllerExpandVolumeRequest;
import io.lockstep.csi.message.ControllerExpandVolumeResponse;
import io.lockstep.csi.message.ControllerGetVolumeRequest;
import io.lockstep.csi.message.ControllerGetVolumeResponse;
import io.lockstep.csi.message.DeleteVolumeRequest;
import io.lockstep.csi.message.DeleteVolumeResponse;
import io.lockstep.csi.message.GetCapacityRequest;
import io.lockstep.csi.message.GetCapacityResponse;
import io.lockstep.csi.message.ListVolumesRequest;
import io.lockstep.csi.message.ListVolumesResponse;
import io.lockstep.csi.message.ValidateVolumeCapabilitiesRequest;
import io.lockstep.csi.message.ValidateVolumeCapabilitiesResponse;
import io.lockstep.csi.message.Volume;
import io.lockstep.csi.message.VolumeCapability;
import io.lockstep.csi.message.VolumeCondition;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** The calls about volumes that exist. Immutable. */
final class VolumeCalls {
  private VolumeCalls() {}

  static Volume.Builder describe(VolumeRow row) {
    return Volume.newBuilder()
        .setVolumeId(VolumeHandle.of(row).toString())
        .setCapacityBytes(row.getOptions().getQuotaBytes());
  }

  static List<VolumeCapability> atLeastOne(List<VolumeCapability> capabilities)
      throws StatusException {
    if (capabilities.isEmpty()) {
      throw refusal(Status.INVALID_ARGUMENT, "volume_capabilities are missing");
    }
    return capabilities;
  }

  /** The master refuses while the volume is mounted, or being cloned. */
  static DeleteVolumeResponse delete(
      VolumeClient cluster, DeleteVolumeRequest request, AbandonedClones abandoned)
      throws StatusException, Outcome, UserError, IOException {
    VolumeHandle handle = VolumeHandle.parse(request.getVolumeId());
    Optional<VolumeRow> found = cluster.find(handle);
    if (found.isEmpty()) {
      return DeleteVolumeResponse.getDefaultInstance();
    }
    if (handle.id() == 0 || !cluster.owns(found.get()) || !found.get().getOptions().hasSource()) {
      throw refusal(
          Status.FAILED_PRECONDITION,
          "volume %s is static: only lockstep volume delete deletes it",
          handle);
    }
    List<String> snapshots =
        cluster.snapshots(handle).stream()
            .map(SnapshotRow::getName)
            .filter(ClaimNames::isOwnSnapshot)
            .toList();
    if (!snapshots.isEmpty()) {
      throw refusal(
          Status.FAILED_PRECONDITION,
          "volume %s stays until its VolumeSnapshots are deleted: %s",
          handle,
          snapshots);
    }
    abandoned.deleteAllOf(cluster, found.get());
    cluster.delete(found.get());
    return DeleteVolumeResponse.getDefaultInstance();
  }

  /** Only raises a quota. Mounts learn of it by themselves. */
  static ControllerExpandVolumeResponse expand(
      VolumeClient cluster, ControllerExpandVolumeRequest request) throws StatusException, Outcome {
    ClaimSize size = ClaimSize.of(request.getCapacityRange());
    if (size.quotaBytes() == 0) {
      throw refusal(Status.INVALID_ARGUMENT, "capacity_range is missing");
    }
    VolumeRow volume = cluster.get(VolumeHandle.parse(request.getVolumeId()));
    long before = volume.getOptions().getQuotaBytes();
    long after = Math.max(before, size.quotaBytes());
    if (!size.accepts(after)) {
      throw refusal(
          Status.OUT_OF_RANGE,
          "volume %s has %d bytes, and does not shrink",
          volume.getName(),
          before);
    }
    if (before != 0 && after > before) {
      cluster.ask(
          Request.newBuilder()
              .setConfigureVolume(
                  ConfigureVolume.newBuilder()
                      .setName(volume.getName())
                      .setOptions(VolumeOptions.newBuilder().setQuotaBytes(after))));
    }
    return ControllerExpandVolumeResponse.newBuilder().setCapacityBytes(after).build();
  }

  static ValidateVolumeCapabilitiesResponse validate(
      VolumeClient cluster, ValidateVolumeCapabilitiesRequest request)
      throws StatusException, Outcome {
    List<VolumeCapability> capabilities = atLeastOne(request.getVolumeCapabilitiesList());
    cluster.get(VolumeHandle.parse(request.getVolumeId()));
    ValidateVolumeCapabilitiesResponse.Builder answer =
        ValidateVolumeCapabilitiesResponse.newBuilder();
    try {
      MountAccess.check(capabilities, ClassParameters.of(request.getVolumeContextMap()));
      answer
          .getConfirmedBuilder()
          .addAllVolumeCapabilities(capabilities)
          .putAllVolumeContext(request.getVolumeContextMap());
    } catch (StatusException e) {
      answer.setMessage(e.getStatus().getDescription());
    }
    return answer.build();
  }

  static ControllerGetVolumeResponse get(VolumeClient cluster, ControllerGetVolumeRequest request)
      throws StatusException, Outcome {
    VolumeRow row = cluster.get(VolumeHandle.parse(request.getVolumeId()));
    ControllerGetVolumeResponse.Builder answer = ControllerGetVolumeResponse.newBuilder();
    answer
        .setVolume(describe(row).setVolumeId(request.getVolumeId()))
        .getStatusBuilder()
        .setVolumeCondition(condition(row));
    return answer.build();
  }

  static ListVolumesResponse list(VolumeClient cluster, ListVolumesRequest request)
      throws StatusException, Outcome {
    ListPage<VolumeRow> page =
        ListPage.of(
            cluster.ownVolumes(),
            row -> "%016x".formatted(row.getVolume()),
            request.getStartingToken(),
            request.getMaxEntries());
    ListVolumesResponse.Builder answer =
        ListVolumesResponse.newBuilder().setNextToken(page.nextToken());
    for (VolumeRow row : page.entries()) {
      answer
          .addEntriesBuilder()
          .setVolume(describe(row))
          .getStatusBuilder()
          .setVolumeCondition(condition(row));
    }
    return answer.build();
  }

  static VolumeCondition condition(VolumeRow volume) {
    long inStep =
        volume.getSetsList().stream()
            .mapToLong(VolumeCalls::inStep)
            .reduce(volume.getReplicas(), Math::min);
    boolean abnormal = inStep < volume.getReplicas();
    return VolumeCondition.newBuilder()
        .setAbnormal(abnormal)
        .setMessage(
            inStep
                + " of "
                + volume.getReplicas()
                + " replicas are in step"
                + (abnormal ? ": see lockstep doctor" : ""))
        .build();
  }

  private static long inStep(SetConfigMessage set) {
    return set.getMembersList().stream()
        .filter(member -> set.getOpen() && member.getMode() == MemberMode.RW.number())
        .count();
  }

  static GetCapacityResponse capacity(VolumeClient cluster, GetCapacityRequest request)
      throws StatusException, Outcome {
    ClassParameters parameters = ClassParameters.of(request.getParametersMap());
    Reply room =
        cluster.ask(
            Request.newBuilder()
                .setStatFilesystem(
                    StatFilesystem.newBuilder()
                        .setReplicas(parameters.replicas())
                        .setDiskClass(parameters.diskClass())));
    return GetCapacityResponse.newBuilder()
        .setAvailableCapacity(room.getStatFilesystem().getAvailableBytes())
        .build();
  }
}
