package io.lockstep.metadata.server;

import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;

/** Adds the version of this master to what it says of itself in a list of masters. Immutable. */
record VersionedResponder(Responder to, String version) implements Responder {
  @Override
  public void reply(Reply reply, Payload payload) {
    to.reply(
        reply.hasListMasters()
            ? reply.toBuilder()
                .setListMasters(reply.getListMasters().toBuilder().setVersion(version))
                .build()
            : reply,
        payload);
  }

  @Override
  public PeerIdentity peer() {
    return to.peer();
  }
}
