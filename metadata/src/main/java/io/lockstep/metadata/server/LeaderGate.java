package io.lockstep.metadata.server;

import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.SystemClock;
import io.lockstep.metadata.raft.MasterGroup;
import io.lockstep.metadata.server.names.StaleReads;
import io.lockstep.wire.DatedResponder;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestFilter;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Lets answers of the master and of lockd out only while this master leads for sure. A leader that
 * was suspended or cut off does not notice that another one has taken over. What it answers then is
 * replaced by NOT_LEADER, and the client asks the others, under the same id. An answer may first
 * wait for proof of the lead ({@link HeldAnswers}). Answers to sessions get the time of the cluster
 * (P27). Immutable.
 */
public final class LeaderGate implements RequestFilter {
  private final RequestHandler handler;
  private final BooleanSupplier hasLease;
  private final Consumer<Consumer<Boolean>> awaitProof;
  private final Clock clock;

  /**
   * @param hasLease whether this master leads for sure; called on any thread
   */
  public LeaderGate(RequestHandler handler, BooleanSupplier hasLease) {
    this(handler, hasLease, then -> then.accept(false), SystemClock.INSTANCE);
  }

  LeaderGate(
      RequestHandler handler,
      BooleanSupplier hasLease,
      Consumer<Consumer<Boolean>> awaitProof,
      Clock clock) {
    this.clock = clock;
    this.handler = handler;
    this.awaitProof = awaitProof;
    this.hasLease = hasLease;
  }

  @Override
  public void onRequest(Request request, Payload payload, Responder responder) {
    boolean anyMaster =
        MasterGroup.KINDS.contains(request.getBodyCase()) || StaleReads.serves(request);
    boolean ofSession = request.getSession() != 0 || request.hasOpenSession();
    Responder dated = ofSession ? new DatedResponder(responder, clock) : responder;
    handler.onRequest(request, payload, anyMaster ? responder : gated(dated));
  }

  @Override
  public RequestHandler next() {
    return handler;
  }

  private Responder gated(Responder responder) {
    return responder.through((reply, payload) -> {
      // A refusal stays as it is: it may name the leader.
      if (Replies.code(reply) == ErrorCode.NOT_LEADER || hasLease.getAsBoolean()) {
        responder.reply(reply, payload);
      } else {
        awaitProof.accept(led -> onProof(led, responder, reply, payload));
      }
    });
  }

  private static void onProof(boolean led, Responder responder, Reply reply, Payload payload) {
    if (led) {
      responder.reply(reply, payload);
    } else {
      payload.release();
      responder.reply(
          Replies.failure(ErrorCode.NOT_LEADER, "this master does not hear the others"));
    }
  }
}
