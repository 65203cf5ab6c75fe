package io.lockstep.wire;

import java.util.UUID;

/** A handler in front of another one, to which it leaves the news about connections. */
public interface RequestFilter extends RequestHandler {
  RequestHandler next();

  @Override
  default void onCrowded() {
    next().onCrowded();
  }

  @Override
  default void onDisconnected(PeerIdentity peer) {
    next().onDisconnected(peer);
  }

  @Override
  default void onForeignDaemon(UUID daemon, long cluster) {
    next().onForeignDaemon(daemon, cluster);
  }
}
