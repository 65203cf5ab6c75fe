package io.lockstep.tools.process;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollDomainDatagramChannel;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.unix.DomainSocketAddress;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells systemd that this process is ready, as sd_notify(3) does. It uses Netty, because the JDK
 * has no datagrams on Unix sockets. Immutable.
 */
final class Systemd {
  private static final Logger LOG = LoggerFactory.getLogger(Systemd.class);
  private static final long SEND_S = 10;

  private Systemd() {}

  /**
   * A failure is only logged: the process may have inherited the socket from another service.
   *
   * @param socket the value of NOTIFY_SOCKET: a path, or an abstract name after {@code @}
   */
  static void notifyReady(String socket) {
    if (!Epoll.isAvailable()) {
      LOG.warn("cannot notify systemd at {}", socket, Epoll.unavailabilityCause());
      return;
    }
    EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, EpollIoHandler.newFactory());
    try {
      Channel channel = new EpollDomainDatagramChannel();
      ChannelFuture sent = loop.register(channel);
      if (succeeds(sent)) {
        sent = channel.connect(new DomainSocketAddress(socket.replaceFirst("^@", "\0")));
      }
      if (succeeds(sent)) {
        sent = channel.writeAndFlush(Unpooled.copiedBuffer("READY=1\n", UTF_8));
      }
      if (!succeeds(sent)) {
        LOG.warn("cannot notify systemd at {}: {}", socket, sent);
      }
    } finally {
      loop.shutdownGracefully(0, 1, TimeUnit.SECONDS);
    }
  }

  private static boolean succeeds(ChannelFuture step) {
    return step.awaitUninterruptibly(SEND_S, TimeUnit.SECONDS) && step.isSuccess();
  }
}
