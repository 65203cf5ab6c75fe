package io.lockstep.wire.netty;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Sends calls to one server address.
 *
 * <p>Calls wait here, in order, until a connection takes them. From then on they belong to that
 * connection. Only one connection at a time is being made or takes calls. When the session changes,
 * a new connection replaces the old one, which ends when its calls are answered.
 *
 * <p>Confined to its event loop, but for the reservations that are taken by callers.
 */
final class NettyPeer implements Peer, ClientConnection.Owner {
  private static final long OPEN_PAUSE_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long BUSY_NS = TimeUnit.SECONDS.toNanos(2);

  private final ClientContext context;
  private final PeerTarget target;
  private final EventLoop loop;
  private final Function<PeerTarget, Peer> others;
  private final AtomicInteger callsReserved = new AtomicInteger();
  private final AtomicLong bytesReserved = new AtomicLong();

  private final Set<PendingCall> waiting = new LinkedHashSet<>();
  private final Set<ClientConnection> connections = new LinkedHashSet<>();
  private ClientConnection current;
  private boolean closed;

  /** Written by the event loop, read by callers. */
  private volatile boolean near;

  /** Like {@link #near}. The current connection, once it has been welcomed. */
  private volatile @Nullable ClientConnection welcomed;

  /** Before this time, {@link #tryOpen} makes no further attempt. */
  private volatile long nextOpenNs = System.nanoTime();

  NettyPeer(
      ClientContext context, PeerTarget target, EventLoop loop, Function<PeerTarget, Peer> others) {
    this.others = others;
    this.context = context;
    this.target = target;
    this.loop = loop;
  }

  @Override
  public String address() {
    return target.address();
  }

  @Override
  public @Nullable UUID daemon() {
    return target.daemon();
  }

  @Override
  public void onConnected(boolean here) {
    near = here;
    welcomed = current;
  }

  @Override
  public boolean isNear() {
    return near;
  }

  @Override
  public EventLoop loop() {
    return loop;
  }

  // ---- any thread

  @Override
  public Peer lane(int lane) {
    return lane == target.lane() ? this : others.apply(new PeerTarget(address(), daemon(), lane));
  }

  @Override
  public long sinceBusyNs() {
    ClientConnection connection = welcomed;
    return connection == null ? Long.MAX_VALUE : connection.sinceBusyNs();
  }

  @Override
  public boolean tryServeHere(Runnable calls, Future<?> answered, long timeoutNs) {
    if (target.lane() != Lanes.LENT) {
      return lane(Lanes.LENT).tryServeHere(calls, answered, timeoutNs);
    }
    return loop instanceof BorrowableLoop lent
        && tryOpen()
        && lent.tryRunHere(calls, answered, timeoutNs);
  }

  private long session() {
    return Lanes.session(context.options.session().getAsLong(), target.lane());
  }

  @Override
  public boolean tryOpen() {
    ClientConnection connection = welcomed;
    if (connection != null && connection.session() == session()) {
      return true;
    }
    long nowNs = System.nanoTime();
    if (nowNs - nextOpenNs >= 0) {
      nextOpenNs = nowNs + OPEN_PAUSE_NS;
      try {
        loop.execute(this::maybeConnect);
      } catch (RejectedExecutionException _) {
        // The connections of this process are closed.
      }
    }
    return false;
  }

  @Override
  public void call(Request request, Payload payload, long timeoutNs, ReplyHandler onReply) {
    PendingCall call = new PendingCall(request, payload, System.nanoTime() + timeoutNs, onReply);
    String excess = FrameFormat.excess(request, payload);
    if (excess != null) {
      refuse(call, ErrorCode.BAD_REQUEST, excess);
      return;
    }
    if (!reserve(call)) {
      context.counters.onBusy();
      refuse(call, ErrorCode.BUSY, "too much is outstanding to " + address());
      return;
    }
    if (loop.inEventLoop()) {
      start(call);
      return;
    }
    try {
      loop.execute(() -> start(call));
    } catch (RejectedExecutionException _) {
      unreserve(call);
      refuse(call, ErrorCode.DISCONNECTED, "the connections of this process are closed");
    }
  }

  private void refuse(PendingCall call, ErrorCode code, String message) {
    call.takePayload().release();
    context.guarded(() -> call.onReply.onReply(Replies.failure(code, message), Payload.EMPTY));
  }

  private boolean reserve(PendingCall call) {
    ClientLimits limits = context.options.limits();
    int calls = callsReserved.incrementAndGet();
    long bytes = bytesReserved.addAndGet(call.sizeBytes);
    if (calls <= limits.callsMax() && bytes <= limits.bytesMax()) {
      return true;
    }
    unreserve(call);
    return false;
  }

  private void unreserve(PendingCall call) {
    callsReserved.decrementAndGet();
    bytesReserved.addAndGet(-call.sizeBytes);
  }

  // ---- event loop

  private void start(PendingCall call) {
    long leftNs = call.deadlineNs - System.nanoTime();
    if (closed) {
      fail(call, ErrorCode.DISCONNECTED, "the connections of this process are closed");
    } else if (leftNs <= 0) {
      onTimeout(call);
    } else {
      call.timer = loop.schedule(() -> onTimeout(call), leftNs, TimeUnit.NANOSECONDS);
      waiting.add(call);
      pump();
    }
  }

  /** Connects first if there is no connection. */
  @Override
  public void pump() {
    long session = session();
    if (current != null && current.session() != session) {
      ClientConnection former = current;
      current = null;
      welcomed = null;
      former.retire();
    }
    if (waiting.isEmpty() || closed) {
      return;
    }
    if (current == null) {
      connect(session);
      return;
    }
    boolean sent = false;
    while (!waiting.isEmpty() && current.takesCalls()) {
      PendingCall call = waiting.iterator().next();
      waiting.remove(call);
      current.send(call);
      sent = true;
    }
    if (sent) {
      current.flush();
    }
  }

  private void maybeConnect() {
    pump(); // Retires the connection of a former session.
    if (current == null && !closed) {
      connect(session());
    }
  }

  private void connect(long session) {
    ClientConnection made = new ClientConnection(context, this, session);
    current = made;
    connections.add(made);
    made.connect();
  }

  private void onTimeout(PendingCall call) {
    if (call.done) {
      return;
    }
    if (waitsItsTurn(call)) {
      call.timer = loop.schedule(() -> onTimeout(call), BUSY_NS, TimeUnit.NANOSECONDS);
      return;
    }
    waiting.remove(call);
    PendingCall.Carrier connection = call.connection;
    String where = connection == null ? " (not sent)" : "";
    fail(call, ErrorCode.TIMED_OUT, "no answer from " + address() + " in time" + where);
    if (connection != null) {
      connection.forget(call);
    }
  }

  /** P46: a read that is repeated would only add to the load of a busy daemon. */
  private static boolean waitsItsTurn(PendingCall call) {
    return (call.request.hasReadObject() || call.request.hasReadObjects())
        && call.connection != null
        && call.connection.sinceBusyNs() < BUSY_NS
        && System.nanoTime() - call.deadlineNs < Times.DEFAULT.operationNs();
  }

  /** The calls fail in the order in which they were made, so their repeats keep it (P11). */
  @Override
  public void onGone(ClientConnection connection, List<PendingCall> sent, Outcome reason) {
    connections.remove(connection);
    List<PendingCall> failed = new ArrayList<>(sent);
    if (connection == current) {
      current = null;
      welcomed = null;
      failed.addAll(takeWaiting());
    }
    failed.forEach(call -> disconnected(call, reason));
  }

  private List<PendingCall> takeWaiting() {
    List<PendingCall> all = new ArrayList<>(waiting);
    waiting.clear();
    return all;
  }

  private void disconnected(PendingCall call, Outcome reason) {
    fail(call, reason.code(), reason.getMessage());
  }

  private void fail(PendingCall call, ErrorCode code, String message) {
    finish(call, Replies.failure(code, message), Payload.EMPTY);
  }

  /** Every call that was started ends here, once. */
  @Override
  public void finish(PendingCall call, Reply reply, Payload payload) {
    if (call.done) {
      payload.release();
      return;
    }
    call.done = true;
    call.takePayload().release();
    if (call.timer != null) {
      call.timer.cancel(false);
    }
    unreserve(call);
    context.guarded(() -> call.onReply.onReply(reply, payload));
  }

  /** Uses a new connection for later calls. The present one ends when its calls are answered. */
  void reconnect() {
    if (current != null) {
      ClientConnection former = current;
      current = null;
      welcomed = null;
      former.retire();
      pump();
    }
  }

  /** Closes all connections now. */
  void disconnect() {
    new ArrayList<>(connections).forEach(ClientConnection::close);
  }

  void close() {
    closed = true;
    Outcome reason =
        new Outcome(ErrorCode.DISCONNECTED, "the connections of this process are closed");
    takeWaiting().forEach(call -> disconnected(call, reason));
    disconnect();
  }
}
