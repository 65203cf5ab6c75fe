package io.lockstep.wire.netty;

import java.util.concurrent.atomic.LongAdder;

/**
 * Counts the work and the errors of a server, or of a client's connections. Guarded by its own
 * atomics.
 */
public final class TransportCounters {
  private final LongAdder connections = new LongAdder();
  private final LongAdder refusedHandshakes = new LongAdder();
  private final LongAdder garbage = new LongAdder();
  private final LongAdder requests = new LongAdder();
  private final LongAdder busy = new LongAdder();
  private final LongAdder bytesIn = new LongAdder();

  /** Connections whose handshake succeeded. */
  public long connections() {
    return connections.sum();
  }

  /** Connections that ended in the handshake: wrong secret, version, cluster, or no answer. */
  public long refusedHandshakes() {
    return refusedHandshakes.sum();
  }

  /** Connections dropped because the peer broke the rules of frames. */
  public long garbage() {
    return garbage.sum();
  }

  /** Requests sent (client) or passed to the handler (server). */
  public long requests() {
    return requests.sum();
  }

  /** Calls refused because too many were open, and connections over the limit. */
  public long busy() {
    return busy.sum();
  }

  public long bytesIn() {
    return bytesIn.sum();
  }

  void onConnection() {
    connections.increment();
  }

  void onRefusedHandshake() {
    refusedHandshakes.increment();
  }

  void onGarbage() {
    garbage.increment();
  }

  void onRequest() {
    requests.increment();
  }

  void onBusy() {
    busy.increment();
  }

  void onBytesIn(long count) {
    bytesIn.add(count);
  }
}
