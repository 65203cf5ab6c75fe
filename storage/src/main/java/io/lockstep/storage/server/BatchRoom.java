package io.lockstep.storage.server;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Shares;
import io.lockstep.wire.Responder;
import org.jspecify.annotations.Nullable;

/**
 * Limits the objects that the unanswered requests of clients name. Each takes far more memory as an
 * operation than in its frame. Guarded by its own monitor.
 */
final class BatchRoom {
  @GuardedBy("this")
  private final Shares<String> shares;

  BatchRoom(long capacity) {
    this.shares = new Shares<>(capacity);
  }

  /** Returns a responder whose answer frees the room again. Null if the party has no room. */
  synchronized @Nullable Responder tryAdmit(String party, int count, Responder responder) {
    if (!shares.tryTake(party, count)) {
      return null;
    }
    return responder.through((reply, payload) -> {
      giveBack(party, count);
      responder.reply(reply, payload);
    });
  }

  private synchronized void giveBack(String party, int count) {
    shares.giveBack(party, count);
  }
}
