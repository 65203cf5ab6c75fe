package io.lockstep.simulation.world;

import io.lockstep.core.Check;
import io.lockstep.core.Checksums;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Permissions;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.netty.BadFrame;
import io.lockstep.wire.netty.ClientLimits;
import io.lockstep.wire.netty.FrameCodec;
import io.lockstep.wire.netty.SessionConnectionTable;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Both ends of one connection. At the server's end, the production {@link SessionConnectionTable}
 * keeps the connections of a session in order (P11). Confined to the thread of the simulation.
 */
final class SimConnection implements SessionConnectionTable.Line {
  private static final long HANDSHAKE_NS = ClientLimits.DEFAULT.handshakeNs();
  private static final long CONNECT_NS = 1_000_000_000L;

  /** As TCP_USER_TIMEOUT of the real transport. */
  private static final long GIVE_UP_NS = TimeUnit.SECONDS.toNanos(15);

  /** One direction: frames arrive in the order in which they were sent. */
  private final class Stream {
    private final boolean toServer;
    private final ArrayDeque<Runnable> held = new ArrayDeque<>();
    private long lastNs;

    /** The size of a frame that the link keeps losing; 0 = none. */
    private int stuckBytes;

    Stream(boolean toServer) {
      this.toServer = toServer;
    }

    private boolean isCut() {
      return toServer
          ? network.isCut(clientHost(), server.host())
          : network.isCut(server.host(), clientHost());
    }

    private boolean fits(int bytes) {
      return toServer
          ? network.fits(clientHost(), server.host(), bytes)
          : network.fits(server.host(), clientHost(), bytes);
    }

    void send(byte[] frame, Runnable arrival) {
      if (stuckBytes == 0 && !fits(frame.length)) {
        stuckBytes = frame.length;
        network.onEvent("stuck");
        clientHost().after(GIVE_UP_NS, "no retransmission arrives", this::maybeGiveUp);
      }
      send(arrival);
    }

    private void maybeGiveUp() {
      if (stuckBytes > 0) {
        streamLost = true;
        server.host().after(0, "connection timed out", SimConnection.this::closeServed);
        closeClient("connection timed out");
      }
    }

    void send(Runnable arrival) {
      if (isCut() || stuckBytes > 0 || !held.isEmpty()) {
        held.add(arrival);
        return;
      }
      lastNs = Math.max(lastNs + 1, network.time().nowNs() + network.delayNs());
      SimHost to = toServer ? server.host() : clientHost();
      to.after(lastNs - network.time().nowNs(), toServer ? "request" : "reply", arrival);
    }

    void stall(long durationNs) {
      lastNs = Math.max(lastNs, network.time().nowNs() + durationNs);
    }

    void release() {
      if (!isCut() && fits(stuckBytes)) {
        stuckBytes = 0;
        List<Runnable> all = new ArrayList<>(held);
        held.clear();
        all.forEach(this::send);
      }
    }
  }

  private enum End {
    OPENING,
    READY,
    RETIRED,
    CLOSED
  }

  private final SimNetwork network;
  private final SimPeers peers;
  private final SimPeers.SimPeer peer;
  private final String address;
  private final long session;
  private final long number;
  private final Map<Long, SimPeers.Call> sent = new LinkedHashMap<>();
  private final Stream toServer = new Stream(true);
  private final Stream toClient = new Stream(false);
  private SimNetwork.Server server;
  private End client = End.OPENING;
  private End served = End.OPENING;
  private PeerIdentity identity;
  private boolean inLines;
  private int executing;
  private boolean streamLost;
  private long lastCall;

  SimConnection(
      SimNetwork network,
      SimPeers peers,
      SimPeers.SimPeer peer,
      String address,
      long session,
      long number) {
    this.network = network;
    this.peers = peers;
    this.peer = peer;
    this.address = address;
    this.session = session;
    this.number = number;
  }

  SimPeers peers() {
    return peers;
  }

  long session() {
    return session;
  }

  SimHost clientHost() {
    return peers.who().host();
  }

  SimHost serverHost() {
    return server == null ? null : server.host();
  }

  boolean isReady() {
    return client == End.READY;
  }

  // ---- the client's end

  void connect() {
    network.add(this);
    server = network.server(address);
    if (server == null) {
      clientHost().after(network.delayNs(), "refused", () -> closeClient("nobody listens"));
      return;
    }
    boolean cut =
        network.isCut(clientHost(), server.host()) || network.isCut(server.host(), clientHost());
    clientHost()
        .after(
            cut ? CONNECT_NS : HANDSHAKE_NS,
            "handshake",
            () -> {
              if (client == End.OPENING) {
                breakIt("no answer in the handshake");
              }
            });
    if (!cut) {
      toServer.send(this::onHello);
    }
  }

  void send(SimPeers.Call call) {
    long id = ++lastCall;
    sent.put(id, call);
    long leftMs = (call.deadlineNs - network.time().nowNs()) / 1_000_000;
    Request request =
        call.request.toBuilder()
            .setCall(id)
            .setTimeoutMs(Math.clamp(leftMs, 1, Integer.MAX_VALUE))
            .build();
    byte[] frame = FrameCodec.encode(request, Payload.of(call.payload));
    mix(frame);
    network.onEvent("sent");

    if (network.random().nextDouble() < network.weather().breakage()) {
      network.onEvent("broken");
      breakIt("broken");
      return;
    }
    if (network.random().nextDouble() < network.weather().loss()
        || network.swallows(request.getBodyCase())) {
      onLost(request);
      return;
    }
    SimNetwork.Stall stall =
        network.stalls().onSend(clientHost(), server.host(), request.getBodyCase());
    toServer.stall(stall.requestsNs());
    toClient.stall(stall.answersNs());
    toServer.send(frame, () -> onRequest(frame));
    if (!isOrdered(request) && network.random().nextDouble() < network.weather().duplication()) {
      network.onEvent("duplicated");
      server
          .host()
          .after(network.random().nextInt(500_000_000), "duplicate", () -> onRequest(frame));
    }
  }

  /**
   * TCP loses no single frame: it delivers it, or breaks the connection. A call with a deadline may
   * time out first. For one without, only the break is left.
   */
  private void onLost(Request request) {
    network.onEvent("lost");
    if (request.getTimeoutMs() > TimeUnit.DAYS.toMillis(1)) {
      clientHost()
          .after(GIVE_UP_NS, "no retransmission arrives", () -> breakIt("connection timed out"));
    }
  }

  /**
   * Whether the transport delivers this request once and in order (P11). This includes a bare
   * pre-op: if one were repeated after its clear, its mark would stay for ever. The master, too,
   * sends each of these once.
   */
  private static boolean isOrdered(Request request) {
    return switch (request.getBodyCase()) {
      case WRITE_OBJECT, WRITE_OBJECTS, TRUNCATE_OBJECT, ALLOCATE_OBJECT -> true;
      case WRITE_STAGED, PRE_OP, SYNC_OBJECTS, CLEAR_DIRTY -> true;
      default -> false;
    };
  }

  private void onReply(byte[] frame) {
    if (client != End.READY && client != End.RETIRED) {
      return;
    }
    FrameCodec.Decoded decoded = decode(frame);
    Reply reply = (Reply) decoded.message();
    SimPeers.Call call = sent.remove(reply.getCall());
    if (call != null) {
      call.end(reply, decoded.payload().toByteArray());
    }
    maybeClose();
  }

  void forget(SimPeers.Call call) {
    sent.values().remove(call);
    maybeClose();
  }

  /** The client sends no more requests over this connection. */
  void leave() {
    if (client == End.READY) {
      client = End.RETIRED;
      maybeClose();
    } else if (client == End.OPENING) {
      breakIt("connection closed");
    }
  }

  private void maybeClose() {
    if (client == End.RETIRED && sent.isEmpty()) {
      breakIt("connection closed");
    }
  }

  /**
   * Breaks the connection. The client notices at once, the server only after the frames that are
   * still in the stream.
   */
  void breakIt(String why) {
    if (client == End.CLOSED) {
      return;
    }
    if (server != null) {
      // What is in the stream may still arrive, also behind the next connection's hello.
      streamLost = network.random().nextBoolean();
      toServer.send(this::closeServed);
    }
    closeClient(why);
  }

  private void closeClient(String why) {
    if (client == End.CLOSED) {
      return;
    }
    client = End.CLOSED;
    List<SimPeers.Call> lost = new ArrayList<>(sent.values());
    sent.clear();
    toClient.held.clear();
    if (server == null || served == End.CLOSED) {
      network.remove(this);
    }
    peer.onGone(this, lost, why);
  }

  void loseRequests() {
    streamLost = true;
  }

  void onClientCrashed() {
    client = End.CLOSED;
    sent.clear();
    if (server != null && served != End.CLOSED) {
      toServer.send(this::closeServed);
    } else {
      network.remove(this);
    }
  }

  // ---- the server's end

  private void onHello() {
    if (served != End.OPENING) {
      return;
    }
    SimNetwork.Who who = peers.who();
    identity =
        new PeerIdentity(
            who.role(),
            Holder.OF_SECRET,
            who.host().name(),
            session,
            number,
            who.daemon(),
            who.incarnation(),
            this::push);
    if (session == 0) {
      welcome();
    } else if (server.lines().enter(session, number, this)) {
      inLines = true;
    } else {
      refuse();
    }
  }

  private void refuse() {
    served = End.CLOSED;
    toClient.send(() -> closeClient("an older connection than one that was here before"));
  }

  @Override
  public void admitted() {
    server.host().after(1, "admitted", this::welcome);
  }

  private void welcome() {
    if (served == End.OPENING) {
      served = End.READY;
      toClient.send(() -> {
        if (client == End.OPENING) {
          client = End.READY;
          peer.pump();
        }
      });
    }
  }

  private void onRequest(byte[] frame) {
    if (served != End.READY || streamLost) {
      return;
    }
    FrameCodec.Decoded decoded = decode(frame);
    Request request = (Request) decoded.message();
    Role sender = peers.who().role();
    Check.that(
        Permissions.senders(request.getBodyCase()).contains(sender),
        "a %s may not send %s",
        sender,
        request.getBodyCase());
    executing++;
    server.handler().onRequest(request, decoded.payload(), new Answer(request));
  }

  /** Answers one request, once. */
  private final class Answer implements Responder {
    private final Request request;
    private boolean answered;

    Answer(Request request) {
      this.request = request;
    }

    @Override
    public void reply(Reply reply, Payload payload) {
      Check.that(!answered, "a %s is answered twice", request.getBodyCase());
      answered = true;
      executing--;
      Reply numbered = reply.toBuilder().setCall(request.getCall()).build();
      byte[] frame = FrameCodec.encode(numbered, payload);
      mix(frame);
      if (served == End.READY || served == End.RETIRED) {
        if (network.random().nextDouble() < network.weather().loss()) {
          onLost(request);
        } else {
          toClient.send(frame, () -> onReply(frame));
        }
      }
      maybeFinish();
    }

    @Override
    public void hangUp() {
      Check.that(!answered, "a %s is answered twice", request.getBodyCase());
      answered = true;
      executing--;
      onRetired();
    }

    @Override
    public PeerIdentity peer() {
      return identity;
    }
  }

  private boolean push(Push push) {
    if (served != End.READY) {
      return false;
    }
    byte[] frame = FrameCodec.encode(push, Payload.EMPTY);
    mix(frame);
    if (network.random().nextDouble() >= network.weather().loss() && !network.swallowsPushes()) {
      toClient.send(
          frame,
          () -> {
            if (client == End.READY || client == End.RETIRED) {
              peers.who().onPush().accept(address, (Push) decode(frame).message());
            }
          });
    }
    return true;
  }

  @Override
  public void retire() {
    server.host().after(1, "retire", this::onRetired);
  }

  /** A newer connection of the session waits for this one to finish, or the server hangs up. */
  private void onRetired() {
    if (served == End.READY || served == End.OPENING) {
      served = End.RETIRED;
      maybeFinish();
    }
  }

  private void maybeFinish() {
    boolean inTheWay = executing > 0 && SessionConnectionTable.finishesOlderRequests(server.role());
    if (inTheWay || (served != End.RETIRED && served != End.CLOSED)) {
      return;
    }
    if (inLines) {
      inLines = false;
      server.lines().finished(session, this);
    }
    if (executing == 0 && served == End.RETIRED) {
      served = End.CLOSED;
      toClient.send(() -> closeClient("a newer connection took over"));
      server.handler().onDisconnected(identity);
    }
  }

  private void closeServed() {
    if (served == End.CLOSED) {
      return;
    }
    boolean wasReady = served == End.READY || served == End.RETIRED;
    served = End.CLOSED;
    maybeFinish();
    if (wasReady) {
      server.handler().onDisconnected(identity);
    }
    if (client == End.CLOSED) {
      network.remove(this);
    }
  }

  void onServerCrashed() {
    served = End.CLOSED;
    if (client == End.CLOSED) {
      network.remove(this);
    } else if (clientHost().isUp()) {
      clientHost().after(network.delayNs(), "lost", () -> closeClient("connection lost"));
    }
  }

  void onMended() {
    if (server != null) {
      toServer.release();
      toClient.release();
    }
  }

  private void mix(byte[] frame) {
    network.time().mix(Integer.toUnsignedLong(Checksums.crc32c(frame)));
  }

  private static FrameCodec.Decoded decode(byte[] frame) {
    try {
      return FrameCodec.decode(frame);
    } catch (BadFrame e) {
      throw Check.unreachable("a frame that we encoded does not decode: %s", e.getMessage());
    }
  }
}
