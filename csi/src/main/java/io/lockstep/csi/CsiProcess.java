package io.lockstep.csi;

import io.lockstep.csi.cluster.ClusterLogin;
import io.lockstep.csi.cluster.NodeTokenFile;
import io.lockstep.csi.cluster.OperatorLogin;
import io.lockstep.csi.cluster.TokenLogin;
import io.lockstep.csi.controller.AbandonedClones;
import io.lockstep.csi.controller.ControllerService;
import io.lockstep.csi.node.NodeService;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.csi.rpc.RpcService;
import io.lockstep.csi.rpc.UnixServer;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.CsiCommand;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.process.Version;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Assembles the driver. Confined to the main thread. */
public final class CsiProcess implements CsiCommand.Driver {
  private static final Logger LOG = LoggerFactory.getLogger(CsiProcess.class);
  private static final Duration NODE_TOKEN_PAUSE = Duration.ofSeconds(30);

  @Override
  public void start(CsiCommand.Settings settings, Lifetime lifetime) throws UserError, IOException {
    // No master is asked yet: pods must be able to end while the cluster is away.
    ClusterLogin login =
        settings.tokenFile() == null
            ? new OperatorLogin(settings.cluster())
            : new TokenLogin(settings.tokenFile());
    List<RpcService> services = new ArrayList<>(List.of(IdentityService.of()));
    if (settings.controller()) {
      services.add(controller(settings, login, lifetime.closes(new ControllerTasks())));
    }
    CsiCommand.Node node = settings.node();
    if (node != null) {
      services.add(lifetime.closes(new NodeService(node, login)).start());
    }
    lifetime.closes(UnixServer.start(settings.endpoint(), services));
    if (node != null && node.registration() != null) {
      RpcService registration =
          IdentityService.forKubelet(settings.endpoint(), () -> lifetime.end(1));
      lifetime.closes(UnixServer.start(node.registration(), List.of(registration)));
    }
    LOG.info("{} {} serves {}", IdentityService.NAME, Version.TEXT, settings.endpoint());
  }

  private static RpcService controller(
      CsiCommand.Settings settings, ClusterLogin login, ControllerTasks upkeep) {
    if (settings.nodeTokenFile() != null && login instanceof TokenLogin token) {
      upkeep.repeat(
          "writing the nodes' token",
          NODE_TOKEN_PAUSE,
          new NodeTokenFile(token, settings.nodeTokenFile())::refresh);
    }
    KeyedCallQueue turns = new KeyedCallQueue();
    AbandonedClones abandoned = new AbandonedClones(login, turns);
    upkeep.repeat("the search for abandoned clones", AbandonedClones.PAUSE, abandoned::sweep);
    return ControllerService.of(login, turns, abandoned);
  }
}
