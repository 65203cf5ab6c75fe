package io.lockstep.simulation;

import io.lockstep.simulation.cluster.Variants;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.WriteBundle;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * Changes decisions by changing the messages of a process: it sends another request, or takes a
 * request for answered that it never sent.
 */
final class Tamper {
  private Tamper() {}

  /** Makes processes of this role send other requests. */
  static Variants sends(String role, UnaryOperator<Request> change) {
    return peers(
        role,
        address ->
            peer ->
                (request, payload, timeoutNs, onReply) ->
                    peer.call(change.apply(request), payload, timeoutNs, onReply));
  }

  /**
   * Makes processes of this role take such requests to this address for done without sending them.
   */
  static Variants skips(String role, Predicate<String> address, Predicate<Request> which) {
    return answers(role, address, which, request -> Reply.getDefaultInstance());
  }

  /** Makes processes of this role answer such requests to this address themselves. */
  static Variants answers(
      String role,
      Predicate<String> address,
      Predicate<Request> which,
      Function<Request, Reply> answer) {
    return peers(
        role,
        to ->
            peer ->
                (request, payload, timeoutNs, onReply) -> {
                  if (address.test(to) && which.test(request)) {
                    payload.release();
                    onReply.onReply(answer.apply(request), Payload.EMPTY);
                  } else {
                    peer.call(request, payload, timeoutNs, onReply);
                  }
                });
  }

  /** Makes processes of this role take such requests for done as soon as they are sent. */
  static Variants hurries(String role, Predicate<Request> which) {
    return peers(
        role,
        to ->
            peer ->
                (request, payload, timeoutNs, onReply) -> {
                  if (which.test(request)) {
                    peer.call(request, payload, timeoutNs, (reply, bytes) -> bytes.release());
                    onReply.onReply(Reply.getDefaultInstance(), Payload.EMPTY);
                  } else {
                    peer.call(request, payload, timeoutNs, onReply);
                  }
                });
  }

  /** Makes processes of this role get other answers. */
  static Variants hears(String role, UnaryOperator<Reply> change) {
    return peers(
        role,
        to ->
            peer ->
                (request, payload, timeoutNs, onReply) ->
                    peer.call(
                        request,
                        payload,
                        timeoutNs,
                        (reply, bytes) -> onReply.onReply(change.apply(reply), bytes)));
  }

  private static Variants peers(String role, Function<String, UnaryOperator<Peer>> change) {
    return Variants.production()
        .withPeers((of, peers) -> of.equals(role) ? wrap(peers, change) : peers);
  }

  private static PeerDirectory wrap(
      PeerDirectory peers, Function<String, UnaryOperator<Peer>> change) {
    return address -> unbundled(change.apply(address).apply(peers.peer(address)));
  }

  /** Sends the writes of a bundle one by one, so that a change of writes applies to each. */
  private static Peer unbundled(Peer peer) {
    return (request, payload, timeoutNs, onReply) -> {
      if (request.hasWriteObjects()) {
        WriteBundle.unpack(
            request,
            payload,
            new Caller(onReply),
            (write, bytes, responder) -> peer.call(write, bytes, timeoutNs, responder::reply));
      } else {
        peer.call(request, payload, timeoutNs, onReply);
      }
    };
  }

  private record Caller(Peer.ReplyHandler onReply) implements Responder {
    @Override
    public void reply(Reply reply, Payload payload) {
      onReply.onReply(reply, payload);
    }

    @Override
    public PeerIdentity peer() {
      throw new UnsupportedOperationException("the request has not left its process");
    }
  }
}
