package io.lockstep.wire.netty;

import io.lockstep.core.Agent;
import io.lockstep.core.Clock;
import io.lockstep.wire.Lanes;
import io.lockstep.wire.Peer;
import io.lockstep.wire.PeerDirectory;
import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.util.concurrent.EventExecutorGroup;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The connections of one process to servers, one per address and lane. A connection is made when it
 * is first used, and again after it broke.
 *
 * <p>Every call ends in exactly one reply. After a failed attempt to connect, the next call tries
 * again at once, so a caller that repeats its calls must pause in between. There must be one object
 * of this class per session, since it numbers the session's connections (P11).
 *
 * <p>Guarded by its own atomics.
 */
public final class NettyPeers implements PeerDirectory, AutoCloseable {
  private static final long CLOSE_TIMEOUT_MS = 3_000;

  private final ClientContext context;
  private final MultiThreadIoEventLoopGroup loops;
  private volatile @Nullable EventLoop agentLoop;

  /** Its thread starts with its first task. */
  private final BorrowableLoop borrowableLoop;

  /**
   * Weak, because addresses and daemons come and go. An event loop refers to each peer that has a
   * call or a connection. Callers may keep any other peer, and use it again.
   */
  private final Map<PeerTarget, WeakReference<NettyPeer>> peers = new ConcurrentHashMap<>();

  public NettyPeers(ClientOptions options) {
    this.context = new ClientContext(options);
    this.loops =
        options
            .limits()
            .transport()
            .group("peers-" + options.identity().role(), options.limits().threads());
    this.borrowableLoop = new BorrowableLoop("peers-lent", options.limits().transport().handlers());
  }

  @Override
  public Peer peer(String address) {
    return peer(new PeerTarget(address, null, 0));
  }

  @Override
  public Peer daemon(String address, UUID id) {
    return peer(new PeerTarget(address, id, 0));
  }

  private Peer peer(PeerTarget target) {
    while (true) {
      WeakReference<NettyPeer> known = peers.get(target);
      NettyPeer peer = known == null ? null : known.get();
      if (peer != null) {
        return peer;
      }
      peers.values().removeIf(each -> each.refersTo(null));
      NettyPeer made = new NettyPeer(context, target, loopFor(target), this::peer);
      if (peers.putIfAbsent(target, new WeakReference<>(made)) == null) {
        return made;
      }
    }
  }

  /**
   * The masters share the agent's loop. Storage daemons get the other loops in turn, if there are
   * any.
   */
  private EventLoop loopFor(PeerTarget target) {
    if (target.lane() == Lanes.LENT) {
      return borrowableLoop;
    }
    EventLoop ofAgent = agentLoop;
    if (ofAgent != null && target.daemon() == null) {
      return ofAgent;
    }
    EventLoop next = loops.next();
    return next.equals(ofAgent) ? loops.next() : next;
  }

  private List<NettyPeer> all() {
    return peers.values().stream().map(WeakReference::get).filter(Objects::nonNull).toList();
  }

  int targetCount() {
    return peers.size();
  }

  /**
   * Uses a new connection for later calls to this address. The present one ends when its calls are
   * answered.
   */
  public void reconnect(String address) {
    at(address).forEach(peer -> peer.loop().execute(peer::reconnect));
  }

  /**
   * Shows a new certificate to servers. Later calls use new connections; the present ones end when
   * their calls are answered.
   */
  public void renew(Credentials credentials) {
    context.use(credentials);
    all().forEach(peer -> peer.loop().execute(peer::reconnect));
  }

  private Stream<NettyPeer> at(String address) {
    return all().stream().filter(peer -> peer.address().equals(address));
  }

  /**
   * Makes an agent on one of the event loops, whose tasks must never wait. With only one loop,
   * requests and replies of that agent need no other thread.
   */
  public Agent newAgent(Clock clock, int inboxMax) {
    agentLoop = loops.next();
    return new LoopAgent(agentLoop, clock, inboxMax, context.options.failures());
  }

  /** The id of the cluster; 0 = not known yet. */
  public long cluster() {
    return context.cluster.get();
  }

  public TransportCounters counters() {
    return context.counters;
  }

  /**
   * Closes all connections. Open and later calls end with DISCONNECTED. Must not be called on an
   * event loop.
   */
  @Override
  public void close() {
    for (NettyPeer peer : all()) {
      if (!loops.isShuttingDown()) {
        peer.loop().submit(peer::close).awaitUninterruptibly(CLOSE_TIMEOUT_MS);
      }
    }
    for (EventExecutorGroup each : List.of(loops, borrowableLoop)) {
      each.shutdownGracefully(0, CLOSE_TIMEOUT_MS, TimeUnit.MILLISECONDS)
          .awaitUninterruptibly(CLOSE_TIMEOUT_MS);
    }
  }
}
