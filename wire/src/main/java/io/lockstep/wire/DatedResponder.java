package io.lockstep.wire;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Reply;

/** Adds to an answer the time of day at which it is sent (P27). Immutable. */
public record DatedResponder(Responder responder, Clock clock) implements Responder {
  @Override
  public void reply(Reply reply, Payload payload) {
    // The clock of a master that does not lead is not the cluster's.
    boolean dated = Replies.code(reply) != ErrorCode.NOT_LEADER;
    responder.reply(
        dated ? reply.toBuilder().setWallTimeNs(clock.wallTimeNs()).build() : reply, payload);
  }

  @Override
  public PeerIdentity peer() {
    return responder.peer();
  }
}
