package io.lockstep.tools.http;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.Future;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Accepts connections from strangers. Each has a deadline, and a new one takes the place of the
 * oldest, so idle ones keep nobody out. Confined to its own thread.
 */
public final class HttpPort implements AutoCloseable {
  private final Set<Channel> oldestFirst = new LinkedHashSet<>();
  private final EventLoopGroup loop;
  private final int connectionsMax;
  private final long connectionS;

  public HttpPort(String thread, int connectionsMax, long connectionS) {
    this.loop =
        new MultiThreadIoEventLoopGroup(
            1, new DefaultThreadFactory(thread, true), NioIoHandler.newFactory());
    this.connectionsMax = connectionsMax;
    this.connectionS = connectionS;
  }

  public EventLoopGroup loop() {
    return loop;
  }

  /** Any thread. A server to bind, which passes each new connection to {@code onAccepted}. */
  public ServerBootstrap bootstrap(Consumer<Channel> onAccepted) {
    return new ServerBootstrap()
        .group(loop)
        .channel(NioServerSocketChannel.class)
        .childHandler(
            new ChannelInitializer<>() {
              @Override
              protected void initChannel(Channel connection) {
                limit(connection);
                onAccepted.accept(connection);
              }
            });
  }

  private void limit(Channel connection) {
    if (oldestFirst.size() >= connectionsMax) {
      oldestFirst.iterator().next().close();
    }
    oldestFirst.add(connection);
    Future<?> deadline = loop.schedule(() -> connection.close(), connectionS, TimeUnit.SECONDS);
    connection
        .closeFuture()
        .addListener(_ -> {
          deadline.cancel(false);
          oldestFirst.remove(connection);
        });
  }

  /** Any thread. */
  @Override
  public void close() {
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
  }
}
