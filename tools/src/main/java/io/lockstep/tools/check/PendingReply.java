package io.lockstep.tools.check;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A request under way, so that several peers can work in parallel. Guarded by the future in it. */
final class PendingReply {
  private static final long SLACK_NS = TimeUnit.SECONDS.toNanos(5);

  private final CompletableFuture<Reply> answer = new CompletableFuture<>();
  private final long timeoutNs;

  private PendingReply(long timeoutNs) {
    this.timeoutNs = timeoutNs;
  }

  static PendingReply of(Peer peer, Request request, long timeoutNs) {
    PendingReply pending = new PendingReply(timeoutNs);
    peer.call(
        request,
        Payload.EMPTY,
        timeoutNs,
        (reply, payload) -> {
          payload.release();
          pending.answer.complete(reply);
        });
    return pending;
  }

  /** Waits for the answer. After the deadline, returns a time-out instead. */
  Reply await() {
    try {
      return answer.get(timeoutNs + SLACK_NS, TimeUnit.NANOSECONDS);
    } catch (TimeoutException _) {
      return Replies.failure(ErrorCode.TIMED_OUT, "no answer");
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      return Replies.failure(ErrorCode.CLOSING, "interrupted");
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
  }
}
