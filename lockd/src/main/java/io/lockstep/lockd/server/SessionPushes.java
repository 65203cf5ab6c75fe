package io.lockstep.lockd.server;

import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Request;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends messages to sessions that did not ask for them, such as recalls. They go over the
 * connection of the session's latest request. Any thread may use it.
 */
final class SessionPushes {
  private final ConcurrentHashMap<Long, PeerIdentity> peers = new ConcurrentHashMap<>();

  void remember(long session, PeerIdentity peer) {
    PeerIdentity known = peers.get(session);
    if (known == null || !isSame(known, peer)) {
      peers.put(session, peer);
    }
  }

  /** Wraps a request handler, to remember the connection of each session that sends a request. */
  RequestHandler observing(RequestHandler next) {
    return new RequestFilter() {
      @Override
      public RequestHandler next() {
        return next;
      }

      @Override
      public void onRequest(Request request, Payload payload, Responder responder) {
        if (request.getSession() != 0) {
          remember(request.getSession(), responder.peer());
        }
        next.onRequest(request, payload, responder);
      }
    };
  }

  /** The connection is closed. */
  void forget(PeerIdentity peer) {
    peers.values().removeIf(known -> isSame(known, peer));
  }

  void forgetSession(long session) {
    peers.remove(session);
  }

  /** Sends the message. False if that is not possible now: the caller repeats it later. */
  boolean push(long session, Push push) {
    PeerIdentity peer = peers.get(session);
    return peer != null && peer.pusher().push(push);
  }

  /** The address of the session's connection, for people; empty if it is not known. */
  String addressOf(long session) {
    PeerIdentity peer = peers.get(session);
    return peer == null ? "" : peer.address();
  }

  /** Two connections are the same if they have the same object to push with. */
  @SuppressWarnings("ReferenceEquality")
  private static boolean isSame(PeerIdentity one, PeerIdentity other) {
    return one.pusher() == other.pusher();
  }
}
