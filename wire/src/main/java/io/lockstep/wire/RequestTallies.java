package io.lockstep.wire;

import io.lockstep.core.Clock;
import io.lockstep.core.Tally;
import io.lockstep.core.Totals;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Counts requests by kind, with the time from arrival to answer. Guarded by its concurrent map. */
public final class RequestTallies {
  private final Map<BodyCase, Tally> tallies = new ConcurrentHashMap<>();

  /**
   * Returns a responder that counts the request when it is answered. Unless it fails, its payload
   * counts as written, and that of the answer as read.
   */
  public Responder counting(BodyCase kind, Payload payload, Responder responder, Clock clock) {
    Tally tally = tallies.computeIfAbsent(kind, _ -> new Tally());
    int writtenBytes = payload.sizeBytes();
    long startNs = clock.nowNs();
    return responder.through((reply, read) -> {
      boolean ok = Replies.isOk(reply);
      tally.onEnded(clock.nowNs() - startNs, ok);
      if (ok) {
        tally.onWritten(writtenBytes);
        tally.onRead(read.sizeBytes());
      }
      responder.reply(reply, read);
    });
  }

  /** By the name of the kind, like {@code read_object}. */
  public Map<String, Totals> totals() {
    return Tally.totals(tallies);
  }
}
