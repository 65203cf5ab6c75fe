package io.lockstep.tools.metrics;

import io.lockstep.wire.HostPort;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.handler.codec.http.HttpServerCodec;
import io.netty.handler.stream.ChunkedWriteHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The HTTP port of a process. It asks for no secret, so everything is bounded: one thread, {@link
 * #CONNECTIONS_MAX} connections, and for each one request and a deadline. A new connection takes
 * the place of the oldest, so idle ones keep nobody out.
 *
 * <p>If the port is taken, the process works without it, and the server tries again every second.
 *
 * <p>Confined to its own thread.
 */
public final class MetricsServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MetricsServer.class);
  private static final long CONNECTION_S = 5;
  static final int CONNECTIONS_MAX = 64;

  private final EventLoopGroup loop =
      new MultiThreadIoEventLoopGroup(
          1, new DefaultThreadFactory("metrics", true), NioIoHandler.newFactory());
  private final Set<Channel> oldestFirst = new LinkedHashSet<>();
  private final Pages pages = new Pages(System.nanoTime());
  private final HostPort address;
  private final long connectionS;

  private MetricsServer(HostPort address, long connectionS) {
    this.address = address;
    this.connectionS = connectionS;
  }

  /** Opens the port in the background. {@code /health} says "starting" until {@link #watch}. */
  public static MetricsServer start(HostPort address) {
    return start(address, CONNECTION_S);
  }

  static MetricsServer start(HostPort address, long connectionS) {
    MetricsServer server = new MetricsServer(address, connectionS);
    server.loop.execute(() -> server.bind(true));
    server.loop.scheduleWithFixedDelay(
        () -> server.pages.onTick(System.nanoTime()), 1, 1, TimeUnit.SECONDS);
    return server;
  }

  /** Takes a sample of the process every second from now on. Any thread. */
  public void watch(Sampler process) {
    loop.execute(() -> pages.watch(process));
  }

  private void bind(boolean first) {
    new ServerBootstrap()
        .group(loop)
        .channel(NioServerSocketChannel.class)
        .childHandler(
            new ChannelInitializer<>() {
              @Override
              protected void initChannel(Channel connection) {
                accept(connection);
              }
            })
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
    loop.schedule(() -> bind(false), 1, TimeUnit.SECONDS);
  }

  private void accept(Channel connection) {
    if (oldestFirst.size() >= CONNECTIONS_MAX) {
      oldestFirst.iterator().next().close();
    }
    oldestFirst.add(connection);
    Future<?> deadline = loop.schedule(() -> connection.close(), connectionS, TimeUnit.SECONDS);
    connection
        .closeFuture()
        .addListener(
            closed -> {
              deadline.cancel(false);
              oldestFirst.remove(connection);
            });
    connection
        .pipeline()
        .addLast(new HttpServerCodec(), new ChunkedWriteHandler(), new HttpExchange(pages));
  }

  /** Any thread. */
  @Override
  public void close() {
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
    pages.close();
  }
}
