package io.lockstep.wire.netty;

import com.google.protobuf.MessageLite;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Busy;
import io.lockstep.wire.message.Hello;
import io.lockstep.wire.message.HelloProof;
import io.lockstep.wire.message.HelloReply;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.ConnectionFlowControl.Claim;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The server's end of one connection: handshake, requests, answers, pushes.
 *
 * <p>The number and the bytes of unfinished requests are limited. At the limit, or while the client
 * does not take its answers, the server stops reading from the socket. Requests that were already
 * read wait in {@link #held}, which is no larger than one round of reading. The server also stops
 * reading while a frame or an answer waits for room (P46).
 *
 * <p>Confined to the event loop of its channel.
 */
final class ServerConnection extends ChannelInboundHandlerAdapter
    implements SessionConnectionTable.Line, ServerResponder.Answers, FrameAdmission.Owner {
  private static final Logger log = LoggerFactory.getLogger(ServerConnection.class);
  private static final int PUSHES_MAX = 1024;

  /** A guest has so long to get its certificate. */
  private static final long GUEST_NS = TimeUnit.SECONDS.toNanos(60);

  enum State {
    /** The client has not proved yet that it belongs to the cluster. */
    HANDSHAKE,
    /** The client has proved it; older connections of its session are not finished yet (P11). */
    QUEUED,
    /** Takes requests. */
    SERVING,
    /**
     * Refused, hung up, or replaced by a newer connection of the session: closes when its requests
     * are answered.
     */
    RETIRED,
    /** The channel is gone. */
    CLOSED
  }

  private record Held(Request request, Payload payload, Claim claim, long arrivedNs) {
    void drop() {
      payload.release();
      claim.end();
    }
  }

  private final ServerContext context;
  private final FrameDecoder decoder;
  private final ServerHandshake handshake;
  private final ArrayDeque<Held> held = new ArrayDeque<>();
  private final AtomicInteger pushesUnderWay = new AtomicInteger();
  private ChannelHandlerContext ctx;
  private Future<?> deadline;

  /** Null until the client has proved that it belongs to the cluster, as is {@link #work}. */
  private PeerIdentity identity;

  private ConnectionLoad work;
  private ConnectionFlowControl turns;
  private FrameAdmission inflow;
  private boolean served;
  private boolean inLines;
  private boolean pumping;

  /** Written by the event loop only; read by threads that push. */
  private volatile State state = State.HANDSHAKE;

  ServerConnection(ServerContext context, FrameDecoder decoder) {
    this.context = context;
    this.decoder = decoder;
    this.handshake = context.handshake();
  }

  // ---- life

  @Override
  public void channelActive(ChannelHandlerContext active) {
    ctx = active;
    Channel replaced = context.strangers.enter(ctx.channel());
    if (replaced != null) {
      context.counters.onBusy();
      context.peerErrors.add(replaced.remoteAddress(), "too many", "too many connections");
      replaced.close();
    }
    deadline =
        ctx.executor()
            .schedule(
                this::onHandshakeLate,
                context.options.limits().handshakeNs(),
                TimeUnit.NANOSECONDS);
  }

  @Override
  public void channelInactive(ChannelHandlerContext inactive) {
    if (state == State.HANDSHAKE) {
      context.counters.onRefusedHandshake();
    }
    state = State.CLOSED;
    noLongerStranger();
    dropHeld();
    if (work != null) {
      work.onClosed();
    }
    maybeFinish();
    if (served) {
      guarded(() -> context.handler.onDisconnected(identity));
    }
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext from, Throwable cause) {
    if (cause instanceof BadFrame) {
      onGarbage(cause.getMessage());
    } else if (cause.getCause() instanceof SSLException failure) {
      onGarbage(Tls.inWords(failure));
    } else {
      if (cause instanceof IOException) {
        log.debug("connection from {} broke: {}", from.channel().remoteAddress(), cause.toString());
      } else {
        log.error("connection from {} closed", from.channel().remoteAddress(), cause);
      }
      from.close();
    }
  }

  private void onGarbage(String what) {
    if (state != State.CLOSED) {
      context.counters.onGarbage();
      context.peerErrors.add(ctx.channel().remoteAddress(), "garbage", what);
      ctx.close();
    }
  }

  private void noLongerStranger() {
    context.strangers.leave(ctx.channel());
    if (deadline != null) {
      deadline.cancel(false);
    }
  }

  // ---- handshake

  @Override
  public void channelRead(ChannelHandlerContext from, Object message) {
    InboundFrame frame = (InboundFrame) message;
    if (state == State.SERVING && frame.type() == FrameType.REQUEST) {
      onRequest((Request) frame.message(), frame.payload());
      return;
    }
    frame.payload().release();
    if (state == State.HANDSHAKE && frame.type() == FrameType.HELLO) {
      onHello((Hello) frame.message());
    } else if (state == State.HANDSHAKE && frame.type() == FrameType.HELLO_PROOF) {
      onProof((HelloProof) frame.message());
    } else if (state != State.RETIRED && state != State.CLOSED) {
      onGarbage(frame.type() + " in state " + state);
    }
  }

  private void onHello(Hello hello) {
    if (handshake.state() != ServerHandshake.State.AWAIT_HELLO) {
      onGarbage("a second hello");
      return;
    }
    HelloReply reply;
    try {
      reply = handshake.onHello(hello, context.holder(ctx.channel()));
    } catch (Outcome refused) {
      refuse(Handshakes.refusal(refused.code(), refused.getMessage()));
      return;
    }
    if (handshake.state() == ServerHandshake.State.REFUSED) {
      refuse(reply);
    } else {
      send(FrameType.HELLO_REPLY, reply);
    }
  }

  private void onProof(HelloProof proof) {
    if (handshake.state() != ServerHandshake.State.AWAIT_PROOF) {
      onGarbage("a proof before hello");
      return;
    }
    HelloReply refusal = handshake.onProof(proof);
    PeerIdentity peer = handshake.client(ctx.channel().remoteAddress(), this::push);
    if (refusal != null) {
      refuse(refusal);
      if (refusal.getCode() == ErrorCode.WRONG_CLUSTER.number() && peer.daemon() != null) {
        long cluster = handshake.hello().getCluster();
        guarded(() -> context.handler.onForeignDaemon(peer.daemon(), cluster));
      }
      return;
    }
    identity = peer;
    String scope = context.scope(peer.holder());
    String party = peer.holder().name() + scope;
    SharedLoad.Place place = context.load.enter(party, peer.session());
    turns = new ConnectionFlowControl(context, peer, party, this::onGranted);
    inflow = new FrameAdmission(context, ctx, decoder, turns, this);
    work = new ConnectionLoad(context.options.limits(), place);
    state = State.QUEUED;
    if (place.hasTooManyConnections(context.options.limits().connectionsMax())) {
      context.counters.onBusy();
      refuse(Handshakes.refusal(ErrorCode.BUSY, "the client has too many connections"));
    } else if (peer.session() == 0) {
      welcome();
    } else if (context.lines(peer.holder()).enter(scope, peer.session(), peer.connection(), this)) {
      inLines = true;
    } else {
      refuse(
          Handshakes.refusal(
              ErrorCode.DISCONNECTED,
              "connection "
                  + peer.connection()
                  + " of this session is older than one that was here before"));
    }
  }

  @Override
  public void admitted() {
    ctx.executor().execute(this::welcome);
  }

  private void welcome() {
    if (state == State.QUEUED) {
      state = State.SERVING;
      served = true;
      context.onWelcomed();
      if (identity.role() == Role.GUEST) {
        // It has proved nothing: it keeps the place and the small frames of a stranger.
        deadline.cancel(false);
        deadline = ctx.executor().schedule(() -> ctx.close(), GUEST_NS, TimeUnit.NANOSECONDS);
      } else {
        noLongerStranger();
        decoder.trust();
        decoder.use(inflow);
        closeAtExpiry();
      }
      context.counters.onConnection();
      send(FrameType.HELLO_REPLY, Handshakes.WELCOME);
    }
  }

  /** A client that renews its certificate has another connection by then. */
  private void closeAtExpiry() {
    Instant expiry = Tls.expiry(ctx.channel());
    if (expiry != null) {
      long leftMs = Math.max(0, Duration.between(Instant.now(), expiry).toMillis());
      deadline = ctx.executor().schedule(() -> ctx.close(), leftMs, TimeUnit.MILLISECONDS);
    }
  }

  private void onHandshakeLate() {
    if (state == State.HANDSHAKE) {
      refuse(Handshakes.refusal(ErrorCode.DISCONNECTED, "the handshake took too long"));
    } else if (state == State.QUEUED) {
      refuse(
          Handshakes.refusal(
              ErrorCode.BUSY, "requests of an older connection of this session are not done yet"));
    }
  }

  /** Closes the connection if the certificate of its client has been revoked. On any thread. */
  void closeIfRevoked() {
    ctx.executor()
        .execute(() -> {
          if (identity != null && context.isRevoked(identity.holder())) {
            ctx.close();
          }
        });
  }

  private void refuse(HelloReply reply) {
    context.counters.onRefusedHandshake();
    ErrorCode code = ErrorCode.ofNumber(reply.getCode());
    // There are few certificates, and each may be refused for several reasons.
    String kind = code == ErrorCode.UNAUTHENTICATED ? reply.getMessage() : code.name();
    context.peerErrors.add(ctx.channel().remoteAddress(), kind, reply.getMessage());
    state = State.RETIRED;
    FrameWriter.write(ctx, FrameType.HELLO_REPLY, reply, Payload.EMPTY)
        .addListener(ChannelFutureListener.CLOSE);
    ctx.flush();
    maybeFinish();
  }

  private void send(FrameType type, MessageLite message) {
    FrameWriter.write(ctx, type, message, Payload.EMPTY);
    ctx.flush();
  }

  // ---- requests

  private void onRequest(Request request, Payload payload) {
    held.add(new Held(request, payload, turns.onRequest(request, payload), System.nanoTime()));
    pump();
  }

  /** On any thread. */
  private void onGranted() {
    try {
      ctx.executor().execute(inflow::onGranted);
    } catch (RejectedExecutionException _) {
      // The server is closed.
    }
  }

  @Override
  public boolean isServing() {
    return state == State.SERVING;
  }

  @Override
  public boolean isHeldBack() {
    return !held.isEmpty() || !work.hasRoom(Reservation.NONE);
  }

  @Override
  public void onBusy(Busy note) {
    push(Push.newBuilder().setBusy(note).build());
    context.maybeTellCrowded();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext changed) {
    onRoomChanged();
  }

  /**
   * Netty may call this between two parts of a frame. So held requests wait for a later task: a
   * handler that answers at once would write its frame into that one.
   */
  private void onRoomChanged() {
    if (held.isEmpty()) {
      pump();
    } else {
      ctx.executor().execute(this::pump);
    }
  }

  /** Passes on the requests that the limits allow, then starts or stops reading from the socket. */
  @Override
  public void pump() {
    if (pumping || !ctx.channel().isActive()) {
      return;
    }
    pumping = true;
    while (state == State.SERVING && !held.isEmpty() && mayTake(held.peek())) {
      dispatch(held.poll());
    }
    pumping = false;
    boolean full = state == State.RETIRED || (state == State.SERVING && !mayRead());
    if (ctx.channel().config().isAutoRead() == full) {
      ctx.channel().config().setAutoRead(!full);
    }
    maybeWatch();
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext from) {
    maybeWatch();
  }

  private void maybeWatch() {
    if (state == State.SERVING) {
      inflow.watch();
    }
  }

  private boolean mayRead() {
    return held.isEmpty()
        && !turns.awaitsFrameRoom()
        && work.hasRoom(Reservation.NONE)
        && ctx.channel().isWritable();
  }

  private boolean mayTake(Held next) {
    return work.hasRoom(next.claim().reserved)
        && (work.isIdle() || ctx.channel().isWritable())
        && turns.tryReserveAnswer(next.claim());
  }

  /** I11: a halting process executes and confirms nothing. To its clients, it is dead already. */
  private boolean closeIfHalting() {
    boolean halting = context.options.failures().isHalting();
    if (halting) {
      ctx.close();
    }
    return halting;
  }

  private void dispatch(Held next) {
    if (closeIfHalting()) {
      next.drop();
      return;
    }
    Request request = next.request();
    long nowNs = System.nanoTime();
    long waitedMs = Math.min(nowNs - next.arrivedNs(), nowNs - inflow.notedNs()) / 1_000_000;
    long timeoutMs = Integer.toUnsignedLong(request.getTimeoutMs());
    if (timeoutMs != 0 && waitedMs > timeoutMs) {
      next.drop(); // The client has given up, so the request is not executed.
      return;
    }
    boolean shed = work.sheds(request.getBodyCase());
    work.onExecute(next.claim().reserved);
    turns.onExecute(next.claim(), nowNs);
    context.counters.onRequest();
    ServerResponder responder =
        new ServerResponder(this, identity, request.getCall(), next.claim());
    if (!Permissions.senders(request.getBodyCase()).contains(identity.role())) {
      next.payload().release();
      String what = "a " + identity.role() + " may not send " + request.getBodyCase();
      context.peerErrors.add(ctx.channel().remoteAddress(), what, what);
      responder.fail(
          ErrorCode.NOT_PERMITTED,
          identity.holder().isClient() ? Holder.ONLY_MOUNTS + " (" + what + ")" : what);
    } else if (shed) {
      next.payload().release();
      responder.fail(ErrorCode.BUSY, "too many requests of this client are waiting");
    } else if (!guarded(() -> context.handler.onRequest(request, next.payload(), responder))) {
      responder.fail(ErrorCode.IO_ERROR, "internal error");
    }
  }

  /**
   * Runs code of the process that owns this server. If it throws, that is a bug of that process.
   */
  private boolean guarded(Runnable code) {
    try {
      code.run();
      return true;
    } catch (Exception | Error e) {
      context.options.failures().onFailure(Thread.currentThread().getName(), e);
      return false;
    }
  }

  @Override
  public void answer(long call, Reply reply, Payload payload, Claim claim) {
    if (ctx.executor().inEventLoop()) {
      onAnswer(call, reply, payload, claim);
      return;
    }
    try {
      ctx.executor().execute(() -> onAnswer(call, reply, payload, claim));
    } catch (RejectedExecutionException _) {
      payload.release(); // The server is closed.
    }
  }

  private void onAnswer(long call, Reply reply, Payload payload, Claim claim) {
    work.onAnswer();
    turns.onAnswer(claim);
    if (state == State.CLOSED || closeIfHalting()) {
      payload.release();
      onWritten(claim);
    } else {
      write(call, reply, payload)
          .addListener(done -> {
            onWritten(claim);
            if (!done.isSuccess()) {
              ctx.close(); // An answer is lost: closing tells the client.
            }
            onRoomChanged();
          });
      ctx.flush();
    }
    maybeFinish();
  }

  private void onWritten(Claim claim) {
    claim.end();
    work.onWritten(claim.reserved);
  }

  private Future<Void> write(long call, Reply reply, Payload payload) {
    byte[] header = FrameFormat.withNumber(reply.toByteArray(), Reply.CALL_FIELD_NUMBER, call);
    String excess = FrameFormat.excess(header.length, payload);
    if (excess == null) {
      return FrameWriter.write(ctx, FrameType.REPLY, header, payload);
    }
    payload.release();
    log.error("answer cannot be sent: {}", excess);
    Reply failure = Replies.failure(ErrorCode.IO_ERROR, "the answer is too large: " + excess);
    return FrameWriter.write(
        ctx, FrameType.REPLY, failure.toBuilder().setCall(call).build(), Payload.EMPTY);
  }

  // ---- a newer connection

  @Override
  public void retire() {
    ctx.executor().execute(this::takeNoMore);
  }

  @Override
  public void hangUp(Claim claim) {
    Check.that(ctx.executor().inEventLoop(), "hung up after later requests have begun");
    work.onAnswer();
    turns.onAnswer(claim);
    onWritten(claim);
    takeNoMore();
  }

  private void takeNoMore() {
    if (state == State.SERVING || state == State.QUEUED) {
      state = State.RETIRED;
      dropHeld();
      pump();
      maybeFinish();
    }
  }

  /** When no request is in the way any more, lets the newer connection of the session begin. */
  private void maybeFinish() {
    boolean inTheWay =
        isExecuting()
            && SessionConnectionTable.finishesOlderRequests(context.options.identity().role());
    if (inTheWay || (state != State.RETIRED && state != State.CLOSED)) {
      return;
    }
    if (inLines) {
      inLines = false;
      context
          .lines(identity.holder())
          .finished(context.scope(identity.holder()), identity.session(), this);
    }
    if (!isExecuting()
        && state == State.RETIRED
        && handshake.state() == ServerHandshake.State.PROVED) {
      ctx.flush();
      ctx.close();
    }
  }

  private boolean isExecuting() {
    return work != null && work.isExecuting();
  }

  private void dropHeld() {
    for (Held next = held.poll(); next != null; next = held.poll()) {
      next.drop();
    }
    if (turns != null) {
      turns.onEnded();
    }
  }

  // ---- pushes

  private boolean push(Push push) {
    if (state != State.SERVING
        || !ctx.channel().isWritable()
        || FrameFormat.excess(push, Payload.EMPTY) != null) {
      return false;
    }
    if (pushesUnderWay.incrementAndGet() > PUSHES_MAX) {
      pushesUnderWay.decrementAndGet();
      return false;
    }
    try {
      ctx.executor().execute(() -> onPush(push));
      return true;
    } catch (RejectedExecutionException _) {
      return false; // The server is closed.
    }
  }

  private void onPush(Push push) {
    if (closeIfHalting()) {
      return;
    }
    FrameWriter.write(ctx, FrameType.PUSH, push, Payload.EMPTY)
        .addListener(_ -> pushesUnderWay.decrementAndGet());
    ctx.flush();
  }
}
