package io.lockstep.wire.netty;

import io.netty.handler.ssl.SslContext;
import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicLong;

/** The objects that the connections of one client share. Guarded by its own atomics. */
final class ClientContext {
  final ClientOptions options;
  final TransportCounters counters = new TransportCounters();
  final PeerErrors peerErrors = new PeerErrors();
  final AtomicLong cluster;
  private final AtomicLong connections = new AtomicLong();
  private final SecureRandom random = new SecureRandom();

  /** What new connections use. Replaced as a whole when the certificate is renewed. */
  private volatile Security security;

  /**
   * Immutable.
   *
   * @param tls null if connections are plain
   */
  record Security(Credentials credentials, SslContext tls) {}

  ClientContext(ClientOptions options) {
    this.options = options;
    this.cluster = new AtomicLong(options.credentials().cluster());
    use(options.credentials());
  }

  void use(Credentials credentials) {
    Transport transport = options.limits().transport();
    security =
        new Security(credentials, Tls.client(credentials, options.identity().role(), transport));
  }

  Security security() {
    return security;
  }

  /**
   * Makes the handshake of a new connection. The numbers of connections rise over all servers, and
   * so also for each server (P11).
   */
  ClientHandshake handshake(Credentials credentials, long session) {
    byte[] challenge = new byte[Handshakes.CHALLENGE_BYTES];
    random.nextBytes(challenge);
    return new ClientHandshake(
        credentials,
        cluster.get(),
        options.identity(),
        session,
        connections.incrementAndGet(),
        challenge);
  }

  /** Runs a handler of this process. If the handler throws, that is a bug of this process. */
  void guarded(Runnable code) {
    try {
      code.run();
    } catch (Exception | Error e) {
      options.failures().onFailure(Thread.currentThread().getName(), e);
    }
  }
}
