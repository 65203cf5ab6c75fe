package io.lockstep.csi.node;

import static io.lockstep.csi.rpc.Refusals.refusal;
import static io.lockstep.csi.rpc.Refusals.required;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.csi.claim.ClassParameters;
import io.lockstep.csi.claim.MountAccess;
import io.lockstep.csi.cluster.ClusterLogin;
import io.lockstep.csi.message.Csi;
import io.lockstep.csi.message.NodeGetCapabilitiesRequest;
import io.lockstep.csi.message.NodeGetCapabilitiesResponse;
import io.lockstep.csi.message.NodeGetInfoRequest;
import io.lockstep.csi.message.NodeGetInfoResponse;
import io.lockstep.csi.message.NodeGetVolumeStatsRequest;
import io.lockstep.csi.message.NodeGetVolumeStatsResponse;
import io.lockstep.csi.message.NodePublishVolumeRequest;
import io.lockstep.csi.message.NodePublishVolumeResponse;
import io.lockstep.csi.message.NodeServiceCapability;
import io.lockstep.csi.message.NodeStageVolumeRequest;
import io.lockstep.csi.message.NodeStageVolumeResponse;
import io.lockstep.csi.message.NodeUnpublishVolumeRequest;
import io.lockstep.csi.message.NodeUnpublishVolumeResponse;
import io.lockstep.csi.message.NodeUnstageVolumeRequest;
import io.lockstep.csi.message.NodeUnstageVolumeResponse;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.csi.rpc.RpcService;
import io.lockstep.fs.fuse.MountPath;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.CsiCommand;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Routes the kubelet's calls, and looks after the mounts in between. Immutable. */
public final class NodeService implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeService.class);
  private static final long UPKEEP_S = 60;
  private static final long FREE_KILLED_S = 10;

  private final CsiCommand.Node node;
  private final Staging staging;
  private final KeyedCallQueue turns = new KeyedCallQueue();

  /** A thread for each task, since the upkeep may wait for a killed mount. */
  private final ScheduledExecutorService upkeep =
      Executors.newScheduledThreadPool(2, task -> new Thread(task, "csi-upkeep"));

  public NodeService(CsiCommand.Node node, ClusterLogin login) throws IOException {
    this.node = node;
    this.staging = new Staging(node.state(), node.holder(), login);
  }

  public RpcService start() {
    upkeep.scheduleWithFixedDelay(this::keepUp, 0, UPKEEP_S, TimeUnit.SECONDS);
    upkeep.scheduleWithFixedDelay(this::freeKilled, 0, FREE_KILLED_S, TimeUnit.SECONDS);
    return new RpcService(Csi.getDescriptor().findServiceByName("Node"))
        .answer(NodeGetCapabilitiesRequest.getDefaultInstance(), capabilities())
        .answer(
            NodeGetInfoRequest.getDefaultInstance(),
            NodeGetInfoResponse.newBuilder()
                .setNodeId(node.id())
                .setMaxVolumesPerNode(node.volumesMax())
                .build())
        .serve(
            NodeStageVolumeRequest.getDefaultInstance(),
            request -> inTurn(request.getVolumeId(), () -> stage(request)))
        .serve(
            NodeUnstageVolumeRequest.getDefaultInstance(),
            request -> inTurn(request.getVolumeId(), () -> unstage(request)))
        .serve(
            NodePublishVolumeRequest.getDefaultInstance(),
            request -> inTurn(request.getVolumeId(), () -> publish(request)))
        .serve(
            NodeUnpublishVolumeRequest.getDefaultInstance(),
            request -> inTurn(request.getVolumeId(), () -> unpublish(request)))
        .serve(NodeGetVolumeStatsRequest.getDefaultInstance(), NodeService::statistics);
  }

  private static NodeGetCapabilitiesResponse capabilities() {
    NodeGetCapabilitiesResponse.Builder all = NodeGetCapabilitiesResponse.newBuilder();
    NodeServiceCapability.RPC.Type.getDescriptor().getValues().stream()
        .skip(1)
        .forEach(
            type -> all.addCapabilitiesBuilder().getRpcBuilder().setTypeValue(type.getNumber()));
    return all.build();
  }

  private <T> T inTurn(String volume, KeyedCallQueue.Work<T> work)
      throws StatusException, Outcome, UserError, IOException {
    return turns.run(required("volume_id", volume), work);
  }

  private static Path path(String field, String text) throws StatusException {
    if (required(field, text).indexOf('\0') >= 0) {
      throw refusal(Status.INVALID_ARGUMENT, "%s is no path", field);
    }
    return MountPath.of(Path.of(text));
  }

  private NodeStageVolumeResponse stage(NodeStageVolumeRequest request)
      throws StatusException, Outcome, UserError, IOException {
    Path point = path("staging_target_path", request.getStagingTargetPath());
    MountAccess access =
        MountAccess.of(
            request.getVolumeCapability(), ClassParameters.of(request.getVolumeContextMap()));
    Stage stage = staging.ensure(request.getVolumeId(), point, access);
    if (!stage.options().equals(access.options())) {
      throw refusal(
          Status.ALREADY_EXISTS, "%s is mounted with other options: %s", point, stage.options());
    }
    return NodeStageVolumeResponse.getDefaultInstance();
  }

  private NodeUnstageVolumeResponse unstage(NodeUnstageVolumeRequest request)
      throws StatusException, UserError, IOException {
    staging.remove(
        request.getVolumeId(), path("staging_target_path", request.getStagingTargetPath()));
    return NodeUnstageVolumeResponse.getDefaultInstance();
  }

  private NodePublishVolumeResponse publish(NodePublishVolumeRequest request)
      throws StatusException, Outcome, UserError, IOException {
    Path target = path("target_path", request.getTargetPath());
    ClassParameters parameters = ClassParameters.of(request.getVolumeContextMap());
    MountAccess access = MountAccess.of(request.getVolumeCapability(), parameters);
    if (request.getStagingTargetPath().isEmpty()) {
      throw refusal(
          Status.FAILED_PRECONDITION, "staging_target_path is missing: call NodeStageVolume first");
    }
    Path point = path("staging_target_path", request.getStagingTargetPath());
    // The mount may have ended since it was staged, and the pod must not write below it.
    staging.ensure(request.getVolumeId(), point, access);
    boolean readOnly = request.getReadonly() || access.readOnly();
    if (access.group().isPresent() && !readOnly) {
      FsGroup.admit(point, access.group().getAsLong(), parameters.groupAcl());
    }
    Publishing.ensure(point, target, readOnly);
    return NodePublishVolumeResponse.getDefaultInstance();
  }

  private static NodeUnpublishVolumeResponse unpublish(NodeUnpublishVolumeRequest request)
      throws StatusException, UserError, IOException {
    Publishing.remove(path("target_path", request.getTargetPath()));
    return NodeUnpublishVolumeResponse.getDefaultInstance();
  }

  private static NodeGetVolumeStatsResponse statistics(NodeGetVolumeStatsRequest request)
      throws StatusException, IOException {
    required("volume_id", request.getVolumeId());
    return MountStatistics.of(path("volume_path", request.getVolumePath()));
  }

  private void freeKilled() {
    try {
      staging.freeKilled();
    } catch (IOException e) {
      LOG.warn("a killed mount cannot be freed: {}", IoReason.withFile(e));
    }
  }

  private void keepUp() {
    try {
      staging.all().forEach(this::keepUp);
    } catch (IOException e) {
      LOG.warn("the mounts cannot be listed: {}", IoReason.withFile(e));
    }
  }

  private void keepUp(Stage stage) {
    try {
      if (inTurn(stage.handle(), () -> staging.refresh(Path.of(stage.point())))) {
        LOG.info("the mount of {} runs this version now", stage.handle());
      }
    } catch (StatusException | Outcome | UserError | IOException e) {
      LOG.warn("the mount of {} is not up to date yet: {}", stage.handle(), e.getMessage());
    }
  }

  @Override
  public void close() {
    upkeep.shutdown();
  }
}
