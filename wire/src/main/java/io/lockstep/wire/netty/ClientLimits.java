package io.lockstep.wire.netty;

import java.util.concurrent.TimeUnit;

/**
 * The limits of a client's connections (I10). Immutable.
 *
 * @param threads event loops, shared by all connections
 * @param callsMax unanswered calls to one peer; further calls end with BUSY
 * @param bytesMax payload bytes of the unanswered calls to one peer; further calls end with BUSY
 * @param connectMs the longest wait for a TCP connection
 * @param handshakeNs the longest wait for the end of the handshake. It ends with DISCONNECTED,
 *     which makes a slow server look dead, so it outlasts the patience of the master (P8)
 * @param transport how the event loops wait for their sockets
 */
public record ClientLimits(
    int threads,
    int callsMax,
    long bytesMax,
    int connectMs,
    long handshakeNs,
    Transport transport) {
  public static final ClientLimits DEFAULT =
      new ClientLimits(2, 4096, 64L << 20, 1000, TimeUnit.SECONDS.toNanos(15), Transport.NATIVE);

  public ClientLimits withThreads(int count) {
    return new ClientLimits(count, callsMax, bytesMax, connectMs, handshakeNs, transport);
  }
}
