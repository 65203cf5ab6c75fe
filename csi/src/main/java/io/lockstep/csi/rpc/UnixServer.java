package io.lockstep.csi.rpc;

import io.grpc.Server;
import io.grpc.netty.NettyServerBuilder;
import io.lockstep.tools.UserError;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollServerDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Serves gRPC on a socket that only this user may use. Immutable. */
public final class UnixServer implements AutoCloseable {
  /** For each connection. Further calls wait at their caller. */
  private static final int CALLS_MAX = 32;

  private static final long FINISH_S = 10;

  private final Server server;
  private final EventLoopGroup loop;

  private UnixServer(Server server, EventLoopGroup loop) {
    this.server = server;
    this.loop = loop;
  }

  public static UnixServer start(Path socket, List<RpcService> services)
      throws IOException, UserError {
    removeDead(socket);
    Files.createDirectories(socket.getParent());
    EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    NettyServerBuilder builder =
        NettyServerBuilder.forAddress(new DomainSocketAddress(socket.toFile()))
            .channelType(EpollServerDomainSocketChannel.class)
            .bossEventLoopGroup(loop)
            .workerEventLoopGroup(loop)
            .withChildOption(ChannelOption.SO_KEEPALIVE, null)
            .maxConcurrentCallsPerConnection(CALLS_MAX);
    services.forEach(service -> builder.addService(service.definition()));
    Server server = builder.build().start();
    Files.setPosixFilePermissions(socket, PosixFilePermissions.fromString("rw-------"));
    return new UnixServer(server, loop);
  }

  /** Netty would replace whatever has this name. */
  private static void removeDead(Path socket) throws IOException, UserError {
    if (Files.isRegularFile(socket) || Files.isDirectory(socket)) {
      throw UserError.failed("%s exists, and is no socket: choose another path", socket);
    }
    try {
      SocketChannel.open(UnixDomainSocketAddress.of(socket)).close();
    } catch (IOException _) {
      Files.deleteIfExists(socket);
      return;
    }
    throw UserError.failed("another process serves %s: stop it, or choose another path", socket);
  }

  @Override
  public void close() {
    try {
      server.shutdown().awaitTermination(FINISH_S, TimeUnit.SECONDS);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    }
    loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
  }
}
