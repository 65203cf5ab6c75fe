package io.lockstep.wire.netty;

import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.netty.ConnectionFlowControl.Claim;
import java.util.concurrent.atomic.AtomicBoolean;

/** Answers one request. Only the first answer is sent. Guarded by its own atomic. */
final class ServerResponder implements Responder {
  /** Where the answers of a connection go, on any thread. */
  interface Answers {
    /**
     * Sends the answer to a request. Called once per request.
     *
     * @param claim what the request holds
     */
    void answer(long call, Reply reply, Payload payload, Claim claim);

    /** In place of the answer. See {@link Responder#hangUp}. */
    void hangUp(Claim claim);
  }

  private final Answers answers;
  private final PeerIdentity peer;
  private final long call;
  private final Claim claim;
  private final AtomicBoolean answered = new AtomicBoolean();

  ServerResponder(Answers answers, PeerIdentity peer, long call, Claim claim) {
    this.answers = answers;
    this.peer = peer;
    this.call = call;
    this.claim = claim;
  }

  @Override
  public void reply(Reply reply, Payload payload) {
    if (answered.compareAndSet(false, true)) {
      answers.answer(call, reply, payload, claim);
    } else {
      payload.release();
    }
  }

  @Override
  public void hangUp() {
    if (answered.compareAndSet(false, true)) {
      answers.hangUp(claim);
    }
  }

  @Override
  public PeerIdentity peer() {
    return peer;
  }
}
