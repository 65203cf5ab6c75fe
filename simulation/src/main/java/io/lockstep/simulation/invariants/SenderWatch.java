package io.lockstep.simulation.invariants;

import io.lockstep.wire.Peer;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.TokenMessage;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Checks that a mount never has two sizes of one token under way, because the older one could
 * arrive last (I15). Confined to the thread of the simulation.
 */
final class SenderWatch {
  private record Lease(long inode, TokenMessage token) {}

  private final BiConsumer<String, String> violated;
  private final Map<Lease, Long> underWay = new HashMap<>();

  SenderWatch(BiConsumer<String, String> violated) {
    this.violated = violated;
  }

  /** Returns the handler to send the request with. */
  Peer.ReplyHandler onSent(Request request, Peer.ReplyHandler onReply) {
    if (!request.hasRefreshInodes() && !request.getSetAttributes().hasSize()) {
      return onReply;
    }
    Map<Lease, Long> sizes = sizes(request);
    sizes.forEach(this::check);
    return (reply, payload) -> {
      sizes.forEach(underWay::remove);
      onReply.onReply(reply, payload);
    };
  }

  private void check(Lease lease, long size) {
    Long earlier = underWay.put(lease, size);
    if (earlier != null && earlier != size) {
      violated.accept(
          "inode " + lease.inode(),
          "I15 the sizes " + earlier + " and " + size + " of one token are under way");
    }
  }

  private static Map<Lease, Long> sizes(Request request) {
    Map<Lease, Long> sizes = new LinkedHashMap<>();
    for (RefreshInodes.Update update : request.getRefreshInodes().getUpdatesList()) {
      sizes.put(new Lease(update.getInode(), update.getToken()), update.getSize());
    }
    SetAttributes change = request.getSetAttributes();
    if (change.hasSize()) {
      sizes.put(new Lease(change.getInode(), change.getToken()), change.getSize());
    }
    return sizes;
  }
}
