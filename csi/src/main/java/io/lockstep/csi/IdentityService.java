package io.lockstep.csi;

import io.lockstep.core.Shell;
import io.lockstep.csi.message.Csi;
import io.lockstep.csi.message.GetPluginCapabilitiesRequest;
import io.lockstep.csi.message.GetPluginCapabilitiesResponse;
import io.lockstep.csi.message.GetPluginInfoRequest;
import io.lockstep.csi.message.GetPluginInfoResponse;
import io.lockstep.csi.message.InfoRequest;
import io.lockstep.csi.message.Kubelet;
import io.lockstep.csi.message.PluginCapability;
import io.lockstep.csi.message.PluginInfo;
import io.lockstep.csi.message.ProbeRequest;
import io.lockstep.csi.message.ProbeResponse;
import io.lockstep.csi.message.RegistrationStatus;
import io.lockstep.csi.message.RegistrationStatusResponse;
import io.lockstep.csi.rpc.RpcService;
import io.lockstep.tools.process.Version;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tells the sidecars and the kubelet which driver this is. Immutable. */
final class IdentityService {
  static final String NAME = "csi.lockstep.io";

  private static final Logger LOG = LoggerFactory.getLogger(IdentityService.class);

  private IdentityService() {}

  static RpcService of() {
    return new RpcService(Csi.getDescriptor().findServiceByName("Identity"))
        .answer(
            GetPluginInfoRequest.getDefaultInstance(),
            GetPluginInfoResponse.newBuilder().setName(NAME).setVendorVersion(Version.TEXT).build())
        .answer(GetPluginCapabilitiesRequest.getDefaultInstance(), capabilities())
        .answer(ProbeRequest.getDefaultInstance(), ProbeResponse.getDefaultInstance());
  }

  /** Those of the whole driver: the specification wants the same answer from each role. */
  private static GetPluginCapabilitiesResponse capabilities() {
    GetPluginCapabilitiesResponse.Builder all = GetPluginCapabilitiesResponse.newBuilder();
    all.addCapabilitiesBuilder()
        .getServiceBuilder()
        .setType(PluginCapability.Service.Type.CONTROLLER_SERVICE);
    all.addCapabilitiesBuilder()
        .getVolumeExpansionBuilder()
        .setType(PluginCapability.VolumeExpansion.Type.ONLINE);
    return all.build();
  }

  static RpcService forKubelet(Path endpoint, Runnable onRefused) {
    PluginInfo plugin =
        PluginInfo.newBuilder()
            .setType("CSIPlugin")
            .setName(NAME)
            .setEndpoint(endpoint.toString())
            .addSupportedVersions("1.0.0")
            .build();
    return new RpcService(Kubelet.getDescriptor().findServiceByName("Registration"))
        .answer(InfoRequest.getDefaultInstance(), plugin)
        .serve(
            RegistrationStatus.getDefaultInstance(),
            status -> {
              if (!status.getPluginRegistered()) {
                LOG.error("the kubelet refuses this driver: {}", Shell.oneLine(status.getError()));
                onRefused.run();
              }
              return RegistrationStatusResponse.getDefaultInstance();
            });
  }
}
