package io.lockstep.storage.server.repair;

import io.lockstep.core.Agent;
import io.lockstep.core.ErrorCode;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DaemonContext;
import io.lockstep.storage.server.disk.Replica;
import io.lockstep.storage.server.objects.RequestOperation;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.message.CopyObjects;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SettleObject;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The objects that this daemon is settling or copying. Long work outlives the request that began
 * it: the master hears how much is left, and asks again. Confined to the control agent.
 */
public final class Settlings {
  /** Longer than the master waits for the reports of the other members. */
  private static final long KEEP_NS = TimeUnit.SECONDS.toNanos(10);

  /** The memory for small copies: that of some full requests. */
  private static final long HELD_BYTES_MAX = 32 << 20;

  /** The end of work for which no request was waiting. */
  private record Untold(SettleObject request, Reply reply) {}

  /** Gets the answer of one runner, and passes it to the request that waits, if any. */
  private final class Running implements Responder {
    private final SettleObject request;
    private final Replica replica;
    private final PeerIdentity master;
    private final SettleRunner runner;
    private @Nullable Responder waiting;
    private Agent.Timer timer = () -> {};
    private long leftBytes;

    Running(RequestOperation.Call call, SettleObject request) {
      this.request = request;
      this.replica = call.replica();
      this.master = call.responder().peer();
      this.runner =
          runner(
              new RequestOperation.Call(replica, Payload.EMPTY, this, call.deadlineNs()),
              request,
              replica.set);
    }

    void await(Responder responder) {
      if (waiting != null) {
        report();
      }
      waiting = responder;
      timer =
          context
              .control()
              .schedule(TimeUnit.MILLISECONDS.toNanos(request.getReportAfterMs()), this::report);
    }

    private void report() {
      long left = runner.leftBytes();
      answer(
          Reply.newBuilder().setObjectState(ObjectState.newBuilder().setLeftBytes(left)).build(),
          left);
    }

    private void answer(Reply reply, long left) {
      timer.cancel();
      replica.settleLeftBytes.add(left - leftBytes);
      leftBytes = left;
      if (waiting != null) {
        waiting.reply(reply);
        waiting = null;
      }
    }

    @Override
    public void reply(Reply reply, Payload payload) {
      context.toControl(() -> {
        running.remove(request);
        if (waiting == null) {
          keep(new Untold(request, reply));
        }
        answer(reply, 0);
      });
    }

    @Override
    public PeerIdentity peer() {
      return master;
    }
  }

  private final DaemonContext context;
  private final Map<SettleObject, Running> running = new HashMap<>();
  private final Map<ObjectKey, Untold> untold = new HashMap<>();

  private final ComparisonQueue turns = new ComparisonQueue();
  private long lastTask;
  private long heldBytes;

  public Settlings(DaemonContext context) {
    this.context = context;
  }

  public void onRequest(RequestOperation.Call call, SettleObject request, long fromSet) {
    // Any other request for this object outdates the result.
    Untold ended = untold.remove(object(request));
    if (request.getMayLeaveToHeal() && request.getFromInode() != 0 && fromSet == request.getSet()) {
      new HealingCopy(context, call, request, (asked, copy) -> runner(asked, copy, fromSet).start())
          .start();
      return;
    }
    if (request.getReportAfterMs() <= 0 || request.getFromInode() != 0) {
      runner(call, request, fromSet).start();
      return;
    }
    call.payload().release();
    if (ended != null && ended.request.equals(request)) {
      call.responder().reply(ended.reply);
      return;
    }
    Running work = running.get(request);
    if (work == null) {
      work = new Running(call, request);
      running.put(request, work);
      work.runner.start();
    }
    work.await(call.responder());
  }

  public void onRequest(RequestOperation.Call call, CopyObjects request) {
    call.payload().release();
    long bytes = SmallCopyRunner.heldBytes(request);
    if (heldBytes + bytes > HELD_BYTES_MAX) {
      call.responder().fail(ErrorCode.BUSY, "too many small objects are being copied");
      return;
    }
    heldBytes += bytes;
    Consumer<Reply> answer =
        reply -> {
          heldBytes -= bytes;
          call.responder().reply(reply);
        };
    new SmallCopyRunner(context, call.replica(), request, ++lastTask, answer).start();
  }

  /** Otherwise the master's next request would begin the work anew, perhaps again and again. */
  private void keep(Untold ended) {
    ObjectKey object = object(ended.request);
    untold.put(object, ended);
    context.control().schedule(KEEP_NS, () -> untold.remove(object, ended));
  }

  private static ObjectKey object(SettleObject request) {
    return new ObjectKey(request.getSet(), request.getInode());
  }

  private SettleRunner runner(RequestOperation.Call call, SettleObject request, long fromSet) {
    return new SettleRunner(context, turns, call, request, fromSet, ++lastTask);
  }
}
