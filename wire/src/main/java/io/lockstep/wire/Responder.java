package io.lockstep.wire;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.Reply;
import java.util.function.BiConsumer;

/**
 * Answers one request. Call exactly one of the answering methods, once. Later answers are
 * discarded.
 */
public interface Responder {
  /** Sends {@code reply}. The transport fills in {@code call} and releases {@code payload}. */
  void reply(Reply reply, Payload payload);

  default void reply(Reply reply) {
    reply(reply, Payload.EMPTY);
  }

  default void ok() {
    reply(Reply.getDefaultInstance());
  }

  default void fail(ErrorCode code, String message) {
    reply(Replies.failure(code, message));
  }

  /**
   * Leaves this request and all later ones of its connection unanswered and not executed, and
   * closes the connection once the earlier ones are answered. The sender can then repeat them in
   * their order. Must be called before {@link RequestHandler#onRequest} returns.
   */
  default void hangUp() {
    fail(ErrorCode.DISCONNECTED, "the server has hung up");
  }

  /**
   * Returns a responder for the same sender whose answer goes to {@code onReply}, which owns its
   * payload.
   */
  default Responder through(BiConsumer<Reply, Payload> onReply) {
    return new Responder() {
      @Override
      public void reply(Reply reply, Payload payload) {
        onReply.accept(reply, payload);
      }

      @Override
      public PeerIdentity peer() {
        return Responder.this.peer();
      }
    };
  }

  /**
   * The process that sent the request. Its {@link PeerIdentity#pusher} can be kept to send pushes.
   */
  PeerIdentity peer();
}
