package io.lockstep.tools.metrics;

import io.lockstep.core.SystemClock;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.RequestTallies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Request;
import java.util.UUID;

/** Counts the requests of a master, and passes them on unchanged. Immutable. */
public record CountingHandler(RequestHandler master, RequestTallies requests, MountActivity mounts)
    implements RequestHandler {
  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    Responder counted =
        requests.counting(request.getBodyCase(), payload, responder, SystemClock.INSTANCE);
    master.onRequest(request, payload, mounts.watching(request, counted));
  }

  @Override
  public void onDisconnected(PeerIdentity peer) {
    master.onDisconnected(peer);
  }

  @Override
  public void onForeignDaemon(UUID daemon, long cluster) {
    master.onForeignDaemon(daemon, cluster);
  }
}
