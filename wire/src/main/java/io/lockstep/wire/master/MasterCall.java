package io.lockstep.wire.master;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.RetryPause;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One request to the master. It is repeated, with the same (session, sequence), until it is
 * answered or its time is over.
 *
 * <p>A request for a lease waits at lockd until the lease is free. It is repeated while the
 * previous try is still open, so that it never loses its place in the queue. The first answer to
 * any try counts, since lockd gives the same answer for the same lease id. As soon as another call
 * has found a new leader, the request goes there: the former one may hang.
 *
 * <p>Guarded by its own lock.
 */
final class MasterCall {

  private static final Reply NO_RECLAIMER =
      Replies.failure(ErrorCode.SESSION_ENDED, "the session has ended before the answer");

  private final MasterRoute way;
  private final Sequences sequences;
  private final Request request;
  private final Payload payload;
  private final long deadlineNs;
  private final Peer.ReplyHandler onReply;
  private final boolean mutation;

  /**
   * Null unless the request is a change that may move to a reclaiming session. Set before the first
   * try.
   */
  private SessionContinuity.@Nullable Line line;

  private BooleanSupplier expectsReclaimer = () -> false;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final RetryPause backoff;

  @GuardedBy("lock")
  private int tries;

  @GuardedBy("lock")
  private boolean finished;

  @GuardedBy("lock")
  private boolean redirected;

  @GuardedBy("lock")
  private long sequence;

  @GuardedBy("lock")
  private Reply lastFailure = Replies.failure(ErrorCode.TIMED_OUT, "");

  /**
   * @param request with its session
   * @param mutation whether the request changes the session's namespace, and so needs a number from
   *     {@code sequences}
   */
  MasterCall(
      MasterRoute way,
      Sequences sequences,
      boolean mutation,
      Request request,
      Payload payload,
      long timeoutNs,
      Peer.ReplyHandler onReply) {
    this.way = way;
    this.sequences = sequences;
    this.mutation = mutation;
    this.request = request;
    this.payload = payload;
    this.deadlineNs = way.nowNs() + timeoutNs;
    this.onReply = onReply;
    this.backoff = way.newBackoff();
  }

  /** Lets a change outlast its session (P32). */
  void follow(SessionContinuity succession) {
    line = succession.line();
    expectsReclaimer = succession::expectsReclaimer;
  }

  void attempt() {
    long remainingNs = deadlineNs - way.nowNs();
    if (remainingNs <= 0) {
      finish(expired(), Payload.EMPTY);
      return;
    }
    long session = line == null ? request.getSession() : line.session;
    if (line != null && line.ended) {
      finish(NO_RECLAIMER, Payload.EMPTY);
      return;
    }
    if (line != null && session == 0) {
      awaitReclaimer();
      return;
    }
    if (!tryNumber()) {
      again(Replies.failure(ErrorCode.BUSY, "too many requests of this session are open"), false);
      return;
    }
    int number;
    Request sent;
    synchronized (lock) {
      if (finished) {
        return;
      }
      tries++;
      number = tries;
      sent = sequence == 0 && line == null ? request : numbered(session);
      // From here on, the answer to an earlier try may finish the call, and release the payload.
      payload.retain();
    }
    String address = way.leader().current();
    boolean acquire = request.getBodyCase() == BodyCase.ACQUIRE_LEASE;
    long patienceNs =
        acquire ? MasterRoute.TRY_ACQUIRE_NS : isTriedOnce() ? remainingNs : MasterRoute.TRY_NS;
    long openNs = Math.min(remainingNs, acquire ? patienceNs + MasterRoute.OVERLAP_NS : patienceNs);
    if (acquire && patienceNs < remainingNs) {
      watch(number, address, way.nowNs() + patienceNs);
    }

    Peer.ReplyHandler onTry = (reply, body) -> onTry(number, address, reply, body);
    if (acquire || openNs == remainingNs) {
      way.peer(address).call(sent, payload, openNs, onTry);
    } else {
      way.send(address, sent, payload, openNs, onTry, this::onLate);
    }
  }

  private void awaitReclaimer() {
    synchronized (lock) {
      if (finished) {
        return;
      }
    }
    way.agent().schedule(MasterRoute.LOOK_NS / 5, this::attempt);
  }

  private boolean movesToReclaimer(ErrorCode code) {
    return code == ErrorCode.SESSION_ENDED && expectsReclaimer.getAsBoolean();
  }

  private void onLate(Reply reply, Payload body) {
    if (MasterRoute.isWorthRepeating(Replies.code(reply))
        || movesToReclaimer(Replies.code(reply))) {
      body.release();
    } else {
      finish(reply, body);
    }
  }

  /**
   * Whether to send the request only once and wait for a late answer: without a session, the master
   * cannot tell a repeated request from a new one.
   */
  private boolean isTriedOnce() {
    return request.getBodyCase() == BodyCase.DELETE_VOLUME;
  }

  @GuardedBy("lock")
  private Request numbered(long session) {
    Request.Builder sent = request.toBuilder().setSession(session);
    if (session != request.getSession()) {
      SessionContinuity.withoutLeases(sent);
    }
    if (sequence != 0) {
      sent.setSequence(sequence).setLowWater(sequences.lowWater());
    }
    return sent.build();
  }

  /** Takes a number for the first try of a mutation. Returns false if none is free now. */
  private boolean tryNumber() {
    synchronized (lock) {
      if (mutation && sequence == 0 && !finished) {
        sequence = sequences.tryOpen();
        return sequence != 0;
      }
      return true;
    }
  }

  /** Begins the next try when this one has lasted long enough, or when another master leads. */
  private void watch(int number, String address, long untilNs) {
    long leftNs = untilNs - way.nowNs();
    way.agent()
        .schedule(
            Math.min(leftNs, MasterRoute.LOOK_NS),
            () -> {
              synchronized (lock) {
                if (finished || number != tries) {
                  return;
                }
              }
              boolean moved = !way.leader().current().equals(address);
              if (moved || leftNs <= MasterRoute.LOOK_NS) {
                attempt();
              } else {
                watch(number, address, untilNs);
              }
            });
  }

  private void onTry(int number, String address, Reply reply, Payload body) {
    ErrorCode code = Replies.code(reply);
    if (!MasterRoute.isWorthRepeating(code) && !movesToReclaimer(code)) {
      finish(reply, body);
      return;
    }
    body.release();
    synchronized (lock) {
      if (finished || number != tries) {
        return;
      }
    }
    again(reply, code != ErrorCode.SESSION_ENDED && way.onFailure(address, code, reply));
  }

  /**
   * @param known whether the master to ask now is known: the next try then follows without a pause,
   *     but not twice in a row
   */
  private void again(Reply failure, boolean known) {
    long pauseNs;
    synchronized (lock) {
      lastFailure = failure;
      redirected = known && !redirected;
      pauseNs = redirected ? 0 : backoff.nextNs();
    }
    long remainingNs = Math.max(0, deadlineNs - way.nowNs());
    way.agent().schedule(Math.min(pauseNs, remainingNs), this::attempt);
  }

  /** Sends no further try. An earlier one may still be executed. */
  void giveUp() {
    finish(expired(), Payload.EMPTY);
  }

  private Reply expired() {
    synchronized (lock) {
      ErrorCode code = Replies.code(lastFailure);
      if (code == ErrorCode.LEASE_TIMEOUT || code == ErrorCode.TIMED_OUT) {
        return lastFailure;
      }
      return Replies.failure(
          ErrorCode.TIMED_OUT,
          "no answer from a leading master in time (lockstep master list shows which ones run);"
              + " the last try: "
              + code
              + " "
              + lastFailure.getMessage());
    }
  }

  private void finish(Reply reply, Payload body) {
    long closed;
    synchronized (lock) {
      if (finished) {
        body.release();
        return;
      }
      finished = true;
      closed = sequence;
    }
    if (closed != 0) {
      sequences.close(closed);
    }
    payload.release();
    onReply.onReply(reply, body);
  }
}
