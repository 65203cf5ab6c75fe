package io.lockstep.wire;

import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;

/** Asks a handler of this process, without a connection. Immutable. */
public final class OwnCalls {
  private OwnCalls() {}

  /** The caller sets a deadline for the answer. */
  public static CompletableFuture<Reply> ask(RequestHandler handler, Request request) {
    CompletableFuture<Reply> answer = new CompletableFuture<>();
    handler.onRequest(
        request,
        Payload.EMPTY,
        new Responder() {
          @Override
          public void reply(Reply reply, Payload payload) {
            payload.release();
            answer.complete(reply);
          }

          @Override
          public PeerIdentity peer() {
            return PeerIdentity.client("this process", 0, 0, _ -> false);
          }
        });
    return answer;
  }
}
