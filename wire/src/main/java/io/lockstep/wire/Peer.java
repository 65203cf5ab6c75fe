package io.lockstep.wire;

import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.Future;

/** A process that answers requests. */
public interface Peer {
  /**
   * Sends a request, and calls {@code onReply} exactly once, when the time is over at the latest.
   * Only a read gets more time, while a storage daemon says that it is busy with others. The reply
   * is that of the peer, or one made here with the code TIMED_OUT or DISCONNECTED (the peer may
   * have executed the request) or BUSY (too many calls are open, and the request was not sent).
   * Failures of the network or of the peer never throw.
   *
   * @param request without {@code call} and {@code timeout_ms}, which the transport fills in
   * @param payload released by the transport
   * @param onReply called on a thread of the transport, which it must not block; may be called
   *     before this method returns
   */
  void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply);

  /** Whether the peer runs on this machine, as far as that is known. */
  default boolean isNear() {
    return false;
  }

  /** The same process through one of the {@link Lanes}. */
  default Peer lane(int lane) {
    return this;
  }

  /** Whether it is connected. If not, it begins to connect. */
  default boolean tryOpen() {
    return true;
  }

  /**
   * If the peer has said that the calls of this lane wait for other clients: the time since it has
   * made progress, as far as it has said (P46). Otherwise {@link Long#MAX_VALUE}.
   */
  default long sinceBusyNs() {
    return Long.MAX_VALUE;
  }

  /**
   * Lets the calling thread do the transport's work for the lane {@link Lanes#LENT}: it runs {@code
   * calls}, and then receives replies until {@code answered} is done or the time is over. Returns
   * false if it has done nothing, because that lane is not ready yet or is in use.
   */
  default boolean tryServeHere(Runnable calls, Future<?> answered, long timeoutNs) {
    return false;
  }

  /** Sends a request without payload. */
  default void call(Request request, long timeoutNs, ReplyHandler onReply) {
    call(request, Payload.EMPTY, timeoutNs, onReply);
  }

  /** Receives the reply to one call. */
  interface ReplyHandler {
    /** Handles the reply. The handler owns {@code payload} and must release it. */
    void onReply(Reply reply, Payload payload);
  }
}
