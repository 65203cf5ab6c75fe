package io.lockstep.wire.netty;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.netty.room.OldestRequest;
import io.lockstep.wire.netty.room.Rooms;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslContext;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;

/** The objects that the connections of one server share. Guarded by its own atomics. */
final class ServerContext {
  private static final int CROWD = 8;
  private static final long MOVING_NS = 1_000_000_000;

  final ServerOptions options;
  final RequestHandler handler;
  final TransportCounters counters = new TransportCounters();
  final PeerErrors peerErrors = new PeerErrors();
  final SharedLoad load = new SharedLoad();
  final OldestRequest progress = new OldestRequest();
  final Rooms rooms;
  final UnauthenticatedConnections strangers;
  final AtomicLong cluster;
  private final Map<String, SessionConnectionTable> lines = new ConcurrentHashMap<>();
  private final Map<String, String> firstVolumes = new ConcurrentHashMap<>();
  private final SecureRandom random = new SecureRandom();

  /** What new connections use. Replaced as a whole when the certificate is renewed. */
  private volatile Security security;

  private volatile Set<String> revoked = Set.of();

  /** Immutable. */
  private record Security(Credentials credentials, SslContext tls) {}

  ServerContext(ServerOptions options, RequestHandler handler, Rooms rooms) {
    this.rooms = rooms;
    this.options = options;
    this.handler = handler;
    this.strangers = new UnauthenticatedConnections(options.limits().handshakesMax());
    this.cluster = new AtomicLong(options.credentials().cluster());
    use(options.credentials());
  }

  /** Clients in their handshakes can get no notes. */
  void onWelcomed() {
    if (strangers.count() >= CROWD) {
      maybeTellCrowded();
    }
  }

  void maybeTellCrowded() {
    if (progress.standstillNs(System.nanoTime()) < MOVING_NS) {
      handler.onCrowded();
    }
  }

  void use(Credentials credentials) {
    security = new Security(credentials, Tls.server(credentials, options.limits().transport()));
  }

  /** Null if connections are plain. */
  SslContext tls() {
    return security.tls();
  }

  ServerHandshake handshake() {
    byte[] challenge = new byte[Handshakes.CHALLENGE_BYTES];
    random.nextBytes(challenge);
    return new ServerHandshake(
        security.credentials(), cluster.get(), options.identity(), challenge);
  }

  /** From now on, certificates with these names are refused. */
  void revoke(Set<String> names) {
    revoked = Set.copyOf(names);
  }

  boolean isRevoked(Holder holder) {
    return holder.isIn(revoked);
  }

  /** Who is at the other end. Throws UNAUTHENTICATED if that is nobody of this cluster. */
  Holder holder(Channel channel) throws Outcome {
    Holder holder = Tls.client(channel, security.credentials(), Instant.now());
    if (isRevoked(holder)) {
      throw new Outcome(
          ErrorCode.UNAUTHENTICATED,
          "the certificate of the client (" + holder.name() + ") has been revoked");
    }
    return holder;
  }

  /**
   * Tells apart the mounts of a provisioner, which share its name and generation 0, by their
   * volumes. Any other name has only the empty scope. So its connections stay in order (P11) even
   * if a later generation is for other volumes.
   */
  String scope(Holder holder) {
    String volumes =
        holder.grants().stream().map(Grant::volume).distinct().collect(Collectors.joining("/"));
    return holder.generation() > 0
            || firstVolumes.computeIfAbsent(holder.name(), _ -> volumes).equals(volumes)
        ? ""
        : "/" + volumes;
  }

  /**
   * The sessions of one certificate. A client cannot end the connections of another one's session
   * by naming it.
   */
  SessionConnectionTable lines(Holder holder) {
    return lines.computeIfAbsent(holder.name(), _ -> new SessionConnectionTable());
  }
}
