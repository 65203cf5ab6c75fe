package io.lockstep.csi.controller;

import com.google.protobuf.Message;
import io.grpc.StatusException;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.csi.cluster.ClusterLogin;
import io.lockstep.csi.cluster.VolumeClient;
import io.lockstep.csi.message.ControllerExpandVolumeRequest;
import io.lockstep.csi.message.ControllerGetCapabilitiesRequest;
import io.lockstep.csi.message.ControllerGetCapabilitiesResponse;
import io.lockstep.csi.message.ControllerGetVolumeRequest;
import io.lockstep.csi.message.ControllerServiceCapability;
import io.lockstep.csi.message.CreateSnapshotRequest;
import io.lockstep.csi.message.CreateVolumeRequest;
import io.lockstep.csi.message.Csi;
import io.lockstep.csi.message.DeleteSnapshotRequest;
import io.lockstep.csi.message.DeleteVolumeRequest;
import io.lockstep.csi.message.GetCapacityRequest;
import io.lockstep.csi.message.ListSnapshotsRequest;
import io.lockstep.csi.message.ListVolumesRequest;
import io.lockstep.csi.message.ValidateVolumeCapabilitiesRequest;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.csi.rpc.RpcService;
import io.lockstep.tools.UserError;
import java.io.IOException;

/**
 * Routes the controller's calls. Nothing is attached to a node, so nothing must be detached from a
 * dead one. Immutable.
 */
public final class ControllerService {
  private interface Call<T> {
    Message run(VolumeClient cluster, T request)
        throws StatusException, Outcome, UserError, IOException;
  }

  private final ClusterLogin login;
  private final KeyedCallQueue turns;

  private ControllerService(ClusterLogin login, KeyedCallQueue turns) {
    this.login = login;
    this.turns = turns;
  }

  public static RpcService of(ClusterLogin login, KeyedCallQueue turns, AbandonedClones abandoned) {
    return new ControllerService(login, turns).routes(abandoned);
  }

  private RpcService routes(AbandonedClones abandoned) {
    return new RpcService(Csi.getDescriptor().findServiceByName("Controller"))
        .answer(ControllerGetCapabilitiesRequest.getDefaultInstance(), capabilities())
        .serve(
            CreateVolumeRequest.getDefaultInstance(),
            request -> inTurn(ClaimNames.volume(request.getName()), NewVolume::create, request))
        .serve(
            DeleteVolumeRequest.getDefaultInstance(),
            request ->
                inTurn(
                    volume(request.getVolumeId()),
                    (cluster, asked) -> VolumeCalls.delete(cluster, asked, abandoned),
                    request))
        .serve(
            ControllerExpandVolumeRequest.getDefaultInstance(),
            request -> inTurn(volume(request.getVolumeId()), VolumeCalls::expand, request))
        .serve(ControllerGetVolumeRequest.getDefaultInstance(), connected(VolumeCalls::get))
        .serve(
            ValidateVolumeCapabilitiesRequest.getDefaultInstance(),
            connected(VolumeCalls::validate))
        .serve(ListVolumesRequest.getDefaultInstance(), connected(VolumeCalls::list))
        .serve(GetCapacityRequest.getDefaultInstance(), connected(VolumeCalls::capacity))
        .serve(
            CreateSnapshotRequest.getDefaultInstance(),
            request -> inTurn(volume(request.getSourceVolumeId()), SnapshotCalls::create, request))
        .serve(DeleteSnapshotRequest.getDefaultInstance(), connected(SnapshotCalls::delete))
        .serve(ListSnapshotsRequest.getDefaultInstance(), connected(SnapshotCalls::list));
  }

  private static ControllerGetCapabilitiesResponse capabilities() {
    ControllerGetCapabilitiesResponse.Builder all = ControllerGetCapabilitiesResponse.newBuilder();
    ControllerServiceCapability.RPC.Type.getDescriptor().getValues().stream()
        .skip(1)
        .forEach(
            type -> all.addCapabilitiesBuilder().getRpcBuilder().setTypeValue(type.getNumber()));
    return all.build();
  }

  private static String volume(String handle) throws StatusException {
    return VolumeHandle.parse(handle).name();
  }

  private <T> Message inTurn(String volume, Call<T> call, T request)
      throws StatusException, Outcome, UserError, IOException {
    return turns.run(volume, () -> connected(call).handle(request));
  }

  private <T> RpcService.Handler<T> connected(Call<T> call) {
    return request -> {
      try (VolumeClient cluster = login.connect()) {
        return call.run(cluster, request);
      }
    };
  }
}
