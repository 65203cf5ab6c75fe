package io.lockstep.tools.metrics;

import io.lockstep.tools.http.HttpPort;
import io.lockstep.wire.HostPort;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.stream.ChunkedWriteHandler;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP port of a process. It asks for no secret, so everything is bounded: one thread, {@link
 * #CONNECTIONS_MAX} connections, and for each one request and a deadline.
 *
 * <p>If the port is taken, the process works without it, and the server tries again every second.
 *
 * <p>Confined to its own thread.
 */
public final class MetricsServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MetricsServer.class);
  private static final long CONNECTION_S = 5;
  static final int CONNECTIONS_MAX = 64;

  private final Pages pages = new Pages(System.nanoTime());
  private final HostPort address;
  private final HttpPort http;

  private MetricsServer(HostPort address, long connectionS) {
    this.address = address;
    this.http = new HttpPort("metrics", CONNECTIONS_MAX, connectionS);
  }

  /** Opens the port in the background. {@code /health} says "starting" until {@link #watch}. */
  public static MetricsServer start(HostPort address) {
    return start(address, CONNECTION_S);
  }

  static MetricsServer start(HostPort address, long connectionS) {
    MetricsServer server = new MetricsServer(address, connectionS);
    server.http.loop().execute(() -> server.bind(true));
    server
        .http
        .loop()
        .scheduleWithFixedDelay(
            () -> server.pages.onTick(System.nanoTime()), 1, 1, TimeUnit.SECONDS);
    return server;
  }

  /** Takes a sample of the process every second from now on. Any thread. */
  public void watch(Sampler process) {
    http.loop().execute(() -> pages.watch(process));
  }

  private void bind(boolean first) {
    http.bootstrap(this::accept)
        .bind(address.host(), address.port())
        .addListener(bound -> onBound(bound.cause(), first));
  }

  private void onBound(Throwable failure, boolean first) {
    if (failure == null) {
      LOG.info("metrics are at http://{}/metrics", address);
      return;
    }
    if (first) {
      LOG.warn(
          "cannot serve metrics at {}, trying again every second: {}", address, failure.toString());
    }
    http.loop().schedule(() -> bind(false), 1, TimeUnit.SECONDS);
  }

  private void accept(Channel connection) {
    connection
        .pipeline()
        .addLast(new HttpServerCodec(), new ChunkedWriteHandler(), new HttpExchange(pages));
  }

  /** Any thread. */
  @Override
  public void close() {
    http.close();
    pages.close();
  }
}
