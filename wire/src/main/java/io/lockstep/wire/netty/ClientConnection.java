package io.lockstep.wire.netty;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Convert;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Busy;
import io.lockstep.wire.message.Hello;
import io.lockstep.wire.message.HelloProof;
import io.lockstep.wire.message.HelloReply;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.flush.FlushConsolidationHandler;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.util.collection.LongObjectHashMap;
import io.netty.util.collection.LongObjectMap;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The client's end of one connection: handshake, calls and pushes. When the connection ends, for
 * whatever reason, it calls {@link Owner#onGone} once and finishes all its calls.
 *
 * <p>Netty may flush, complete earlier writes and report writability in the middle of a write. So
 * these events reach the owner as tasks of the loop: {@link #send} and {@link #flush} never call
 * back.
 *
 * <p>Confined to the event loop of its peer.
 */
final class ClientConnection extends ChannelInboundHandlerAdapter implements PendingCall.Carrier {
  private static final Logger log = LoggerFactory.getLogger(ClientConnection.class);
  private static final int FLUSHES_MAX = 256;
  private static final long PATIENCE_S = 10;

  /** The peer that makes connections and gives them calls. Used on its event loop. */
  interface Owner {
    String address();

    /** The storage daemon that must answer; null = anybody. */
    @Nullable UUID daemon();

    EventLoop loop();

    /**
     * @param here whether the server runs on this machine
     */
    void onConnected(boolean here);

    /** Sends the waiting calls that the connection takes. */
    void pump();

    /**
     * The connection has ended or could not be made: its calls fail, and those that wait for it.
     */
    void onGone(ClientConnection connection, List<PendingCall> sent, Outcome reason);

    /** Ends a call. */
    void finish(PendingCall call, Reply reply, Payload payload);
  }

  enum State {
    /** No TCP connection yet. */
    CONNECTING,
    /** Both sides prove that they belong to the cluster. */
    HANDSHAKE,
    /** Takes calls. */
    READY,
    /** Takes no more calls; closes when the last one is answered. */
    RETIRED,
    /** The connection has ended. */
    CLOSED
  }

  private final ClientContext context;
  private final Owner peer;
  private final long session;
  private final ClientContext.Security security;
  private final ClientHandshake handshake;
  private final FrameDecoder decoder;
  private final LongObjectMap<PendingCall> sent = new LongObjectHashMap<>();
  private State state = State.CONNECTING;
  private Channel channel;
  private Future<?> deadline;

  /** Ends the patience of the socket. Null unless the server has recently said that it is busy. */
  private @Nullable Future<?> patience;

  /** When a busy server has last made progress. Null if it has never been busy. Read by callers. */
  private volatile @Nullable Long busyNs;

  private long lastCall;

  /** Why the channel broke, if it did. The connection then ends in a later task. */
  private Outcome reason;

  ClientConnection(ClientContext context, Owner peer, long session) {
    this.context = context;
    this.peer = peer;
    this.session = session;
    this.security = context.security();
    this.handshake = context.handshake(security.credentials(), session);
    this.decoder = new FrameDecoder(context.counters);
  }

  long session() {
    return session;
  }

  // ---- making it

  void connect() {
    HostPort target = HostPort.parse(peer.address());
    if (target == null) {
      // Later, so that the caller sees the same order of events as with any other failure.
      String message = "address '" + peer.address() + "' is not HOST:PORT";
      peer.loop().execute(() -> end(new Outcome(ErrorCode.DISCONNECTED, message)));
      return;
    }
    HostNames.resolve(target.host())
        .whenComplete(
            (hosts, failure) -> peer.loop().execute(() -> onResolved(target, hosts, failure)));
  }

  private void onResolved(HostPort target, List<InetAddress> hosts, Throwable failure) {
    if (state != State.CONNECTING) {
      return;
    }
    if (failure != null) {
      end(disconnected("nobody knows the host " + target.host()));
      return;
    }
    List<InetAddress> allowed =
        hosts.stream().filter(host -> security.tls() != null || host.isLoopbackAddress()).toList();
    if (allowed.isEmpty()) {
      end(
          new Outcome(
              ErrorCode.UNAUTHENTICATED,
              peer.address()
                  + ": other machines need a certificate, not a secret: lockstep join TOKEN gets one"));
    } else {
      connect(allowed, target.port());
    }
  }

  /** Tries the addresses in turn. */
  private void connect(List<InetAddress> hosts, int port) {
    ChannelFuture made =
        new Bootstrap()
            .group(peer.loop())
            .channel(context.options.limits().transport().channel())
            .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, context.options.limits().connectMs())
            .handler(new ChannelInboundHandlerAdapter())
            .connect(hosts.getFirst(), port);
    channel = made.channel();
    made.addListener(done -> {
      // Netty calls this before it tells the handlers that the channel is active.
      if (done.isSuccess()) {
        prepare((SocketChannel) made.channel());
      } else if (state == State.CONNECTING && hosts.size() > 1) {
        connect(hosts.subList(1, hosts.size()), port);
      } else {
        end(disconnected("cannot connect: " + inWords(done.cause())));
      }
    });
  }

  private void prepare(SocketChannel made) {
    SslContext tls = security.tls();
    Sockets.configure(made.config(), decoder, tls != null);
    Sockets.sendOneFrameAtATime(made.config());
    if (tls != null) {
      made.pipeline().addLast(Tls.handler(tls, made));
    }
    made.pipeline()
        .addLast(new FlushConsolidationHandler(FLUSHES_MAX, true))
        .addLast(decoder)
        .addLast(this);
  }

  @Override
  public void channelActive(ChannelHandlerContext ctx) {
    if (state != State.CONNECTING) {
      ctx.close();
      return;
    }
    state = State.HANDSHAKE;
    channel = ctx.channel();
    deadline =
        peer.loop()
            .schedule(
                () -> fail(disconnected("no answer in the handshake")),
                context.options.limits().handshakeNs(),
                TimeUnit.NANOSECONDS);
    Hello hello = handshake.hello();
    FrameWriter.write(channel, FrameType.HELLO, hello, Payload.EMPTY);
    channel.flush();
  }

  /** The server's certificate has been judged. Hello is sent only if it is good. */
  @Override
  public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
    if (event instanceof SslHandshakeCompletionEvent tls && !tls.isSuccess()) {
      Outcome why = Tls.refusal(tls.cause());
      context.counters.onRefusedHandshake();
      fail(new Outcome(why.code(), peer.address() + ": " + why.getMessage()));
    }
  }

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    InboundFrame frame = (InboundFrame) message;
    boolean welcome = state == State.READY || state == State.RETIRED;
    if (welcome && frame.type() == FrameType.REPLY) {
      onReply((Reply) frame.message(), frame.payload());
      return;
    }
    frame.payload().release();
    if (welcome && frame.type() == FrameType.PUSH) {
      Push push = (Push) frame.message();
      if (push.hasBusy()) {
        onBusy(push.getBusy());
      } else {
        context.guarded(() -> context.options.pushes().onPush(peer.address(), push));
      }
    } else if (state == State.HANDSHAKE && frame.type() == FrameType.HELLO_REPLY) {
      onHelloReply((HelloReply) frame.message());
    } else if (state != State.CLOSED) {
      onGarbage(frame.type() + " in state " + state);
    }
  }

  private void onBusy(Busy note) {
    busyNs = System.nanoTime() - Integer.toUnsignedLong(note.getStandstillMs()) * 1_000_000;
    if (patience == null) {
      Sockets.awaitReader(channel.config(), true);
    } else {
      patience.cancel(false);
    }
    patience = peer.loop().schedule(this::onPatienceOver, PATIENCE_S, TimeUnit.SECONDS);
  }

  private void onPatienceOver() {
    patience = null;
    if (channel.isActive()) {
      Sockets.awaitReader(channel.config(), false);
    }
  }

  @Override
  public long sinceBusyNs() {
    Long thenNs = busyNs;
    return thenNs == null ? Long.MAX_VALUE : System.nanoTime() - thenNs;
  }

  private void onHelloReply(HelloReply reply) {
    try {
      if (handshake.state() == ClientHandshake.State.AWAIT_REPLY) {
        HelloProof proof = handshake.onReply(reply);
        refuseIfOther(reply.getDaemon());
        FrameWriter.write(channel, FrameType.HELLO_PROOF, proof, Payload.EMPTY);
        channel.flush();
        if (handshake.state() == ClientHandshake.State.FAILED) {
          throw ClientHandshake.wrongSecret();
        }
        return;
      }
      handshake.onVerdict(reply);
      deadline.cancel(false);
      decoder.trust();
      context.counters.onConnection();
      context.cluster.compareAndSet(0, handshake.serverCluster());
      state = State.READY;
      // Calls have only waited so far, and in a crowd a handshake can take seconds (P46).
      busyNs = System.nanoTime();
      peer.onConnected(isHere());
      peer.pump();
    } catch (Outcome refused) {
      context.counters.onRefusedHandshake();
      fail(new Outcome(refused.code(), peer.address() + ": " + refused.getMessage()));
    }
  }

  /** Addresses change hands: a daemon that starts may get one that another had before. */
  private void refuseIfOther(ByteString found) throws Outcome {
    UUID expected = peer.daemon();
    if (expected != null && !found.equals(Convert.message(expected))) {
      throw new Outcome(
          ErrorCode.DISCONNECTED, "storage daemon " + expected + " no longer listens there");
    }
  }

  /** A connection between two processes of one machine has the same address at both ends. */
  private boolean isHere() {
    return channel.remoteAddress() instanceof InetSocketAddress there
        && channel.localAddress() instanceof InetSocketAddress here
        && there.getAddress().equals(here.getAddress());
  }

  // ---- calls

  boolean takesCalls() {
    return state == State.READY && reason == null && channel.isWritable();
  }

  /** Sends a call without flushing. From now on the call belongs to this connection. */
  void send(PendingCall call) {
    call.id = ++lastCall;
    call.connection = this;
    sent.put(call.id, call);
    if (context.options.failures().isHalting()
        && !call.request.hasReportDown()
        && !call.request.hasReportMaster()) {
      // I11. Failing the call would make a mount report errors that its successor can avoid.
      return;
    }
    context.counters.onRequest();
    long leftMs = TimeUnit.NANOSECONDS.toMillis(call.deadlineNs - System.nanoTime());
    byte[] request =
        FrameFormat.withNumber(call.request.toByteArray(), Request.CALL_FIELD_NUMBER, call.id);
    request =
        FrameFormat.withNumber(
            request,
            Request.TIMEOUT_MS_FIELD_NUMBER,
            Math.max(1, Math.min(leftMs, Integer.MAX_VALUE)));
    FrameWriter.write(channel, FrameType.REQUEST, request, call.takePayload())
        .addListener(done -> {
          if (!done.isSuccess()) {
            onBroken(done.cause());
          }
        });
  }

  void flush() {
    channel.flush();
  }

  private void onReply(Reply reply, Payload payload) {
    PendingCall call = sent.remove(reply.getCall());
    if (call == null) {
      payload.release(); // Too late: the caller already got TIMED_OUT.
      return;
    }
    peer.finish(call, reply, payload);
    maybeClose();
  }

  @Override
  public void forget(PendingCall call) {
    sent.remove(call.id);
    maybeClose();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext ctx) {
    if (takesCalls()) {
      peer.loop().execute(peer::pump);
    }
  }

  // ---- the end

  /** Takes no more calls, and closes the connection when the last one is answered. */
  void retire() {
    if (state == State.READY) {
      state = State.RETIRED;
      maybeClose();
    } else if (state != State.RETIRED) {
      close();
    }
  }

  private void maybeClose() {
    if (state == State.RETIRED && sent.isEmpty()) {
      close();
    }
  }

  void close() {
    fail(disconnected("connection closed"));
  }

  /**
   * Ends the connection for this reason. What was written before is still sent if the socket takes
   * it.
   */
  private void fail(Outcome why) {
    if (channel != null) {
      channel.close();
    }
    end(why);
  }

  private void onBroken(Throwable cause) {
    if (state != State.CLOSED && reason == null) {
      reason = lost(cause);
      peer.loop().execute(() -> fail(reason));
    }
  }

  private void onGarbage(String what) {
    context.counters.onGarbage();
    context.peerErrors.add(channel.remoteAddress(), "garbage", what);
    fail(disconnected("the server does not speak this protocol: " + what));
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
    if (state == State.CLOSED) {
      return; // Its owner knows the first reason.
    }
    if (cause instanceof BadFrame) {
      onGarbage(cause.getMessage());
    } else {
      reason = lost(cause);
      if (!(cause instanceof IOException)) {
        log.error("connection to {} closed", peer.address(), cause);
      }
      ctx.close();
    }
  }

  @Override
  public void channelInactive(ChannelHandlerContext ctx) {
    if (state == State.HANDSHAKE) {
      context.counters.onRefusedHandshake();
    }
    end(reason != null ? reason : disconnected("connection lost"));
  }

  private Outcome lost(Throwable cause) {
    String why = inWords(cause);
    return disconnected(why == null ? "connection lost" : "connection lost: " + why);
  }

  /**
   * The message without the failed system call and the address, which the caller has named already.
   */
  private static String inWords(Throwable cause) {
    String why = cause.getMessage();
    return why == null
        ? null
        : why.replaceFirst("^[\\w:]+\\(\\.\\.\\) failed( with error\\(-?\\d+\\))?: ", "")
            .replaceFirst(": [^ /]*/[^ ]+$", "");
  }

  private Outcome disconnected(String what) {
    return new Outcome(ErrorCode.DISCONNECTED, peer.address() + ": " + what);
  }

  private void end(Outcome why) {
    if (state == State.CLOSED) {
      return;
    }
    state = State.CLOSED;
    if (deadline != null) {
      deadline.cancel(false);
    }
    List<PendingCall> lost = new ArrayList<>(sent.values());
    // The table promises no order.
    lost.sort(Comparator.comparingLong(call -> call.id));
    sent.clear();
    peer.onGone(this, lost, why);
  }
}
