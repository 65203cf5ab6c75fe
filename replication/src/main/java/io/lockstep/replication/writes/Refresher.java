package io.lockstep.replication.writes;

import io.lockstep.core.ErrorCode;
import io.lockstep.replication.buffer.WriteBuffer;
import io.lockstep.replication.session.Counters;
import io.lockstep.replication.session.MountSession;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Sends size and times of written files to the master, many in one message. Only one message is
 * under way at a time, so that an older size never arrives after a newer one. Confined to the
 * replication agent.
 */
final class Refresher {
  private static final int BATCH_MAX = 256;
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private record Sent(WriteBuffer buffer, long version, List<Consumer<Boolean>> then) {}

  private final MountSession session;
  private final Map<WriteBuffer, List<Consumer<Boolean>>> wanted = new LinkedHashMap<>();
  private boolean inFlight;

  Refresher(MountSession session) {
    this.session = session;
  }

  /**
   * {@code then} gets true when the master knows all changes before this call, false if it failed.
   */
  void refresh(WriteBuffer buffer, Consumer<Boolean> then) {
    refresh(List.of(buffer), then);
  }

  /** The same for at least one file. They share their message. */
  void refresh(List<WriteBuffer> buffers, Consumer<Boolean> then) {
    int[] left = {buffers.size()};
    boolean[] told = {true};
    Consumer<Boolean> onEach =
        ok -> {
          told[0] &= ok;
          left[0]--;
          if (left[0] == 0) {
            then.accept(told[0]);
          }
        };
    buffers.forEach(buffer -> wanted.computeIfAbsent(buffer, b -> new ArrayList<>()).add(onEach));
    pump();
  }

  private void pump() {
    while (!inFlight && !wanted.isEmpty()) {
      List<Sent> batch = new ArrayList<>();
      RefreshInodes.Builder body = RefreshInodes.newBuilder();
      for (WriteBuffer buffer : List.copyOf(wanted.keySet())) {
        if (batch.size() == BATCH_MAX) {
          break;
        }
        long version = buffer.version();
        RefreshInodes.Update update = buffer.untold();
        Sent sent = new Sent(buffer, version, wanted.remove(buffer));
        if (update == null) {
          sent.then.forEach(then -> then.accept(true));
        } else {
          body.addUpdates(update);
          buffer.onReported(update);
          batch.add(sent);
        }
      }
      if (!batch.isEmpty()) {
        inFlight = true;
        session.counters().add(Counters.Phase.REFRESHES);
        send(
            Request.newBuilder().setRefreshInodes(body).build(),
            batch,
            session.nowNs() + session.times().operationNs());
      }
    }
  }

  private void send(Request request, List<Sent> batch, long deadlineNs) {
    long timeoutNs = Math.max(1, deadlineNs - session.nowNs());
    session.ask(request, timeoutNs, reply -> onAnswered(request, batch, deadlineNs, reply));
  }

  private void onAnswered(Request request, List<Sent> batch, long deadlineNs, Reply reply) {
    ErrorCode code = Replies.code(reply);
    if (code.advice() == ErrorCode.Advice.RETRY
        && deadlineNs - session.nowNs() > RETRY_NS
        && !session.hasEnded()) {
      session.schedule(RETRY_NS, () -> send(request, batch, deadlineNs));
      return;
    }
    inFlight = false;
    for (Sent sent : batch) {
      if (code.isOk()) {
        sent.buffer.told(sent.version);
      }
      sent.then.forEach(then -> then.accept(code.isOk()));
    }
    pump();
  }
}
