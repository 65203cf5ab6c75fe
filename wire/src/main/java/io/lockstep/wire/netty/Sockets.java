package io.lockstep.wire.netty;

import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelOption;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.epoll.EpollChannelOption;
import io.netty.channel.epoll.EpollSocketChannelConfig;
import io.netty.channel.unix.IntegerUnixChannelOption;

/** The socket options that both sides use. Immutable. */
final class Sockets {
  /** With more than 2 MiB of unsent bytes, a channel is not writable until under 1 MiB is left. */
  private static final WriteBufferWaterMark WATER_MARK = new WriteBufferWaterMark(1 << 20, 2 << 20);

  private static final WriteBufferWaterMark CLIENT_WATER_MARK =
      new WriteBufferWaterMark(128 << 10, 512 << 10);

  private static final int USER_TIMEOUT_MS = 15_000;
  private static final int KEEPALIVE_IDLE_S = 10;
  private static final int KEEPALIVE_INTERVAL_S = 3;
  private static final int KEEPALIVE_PROBES = 3;

  /** SOL_SOCKET and SO_BUF_LOCK, which Linux has from 5.15 on. */
  private static final ChannelOption<Integer> BUFFER_LOCKS =
      new IntegerUnixChannelOption("SO_BUF_LOCK", 1, 72);

  private static final int RECEIVE_BUFFER_LOCK = 2;

  private Sockets() {}

  /**
   * @param tls whether the socket carries TLS. Then it cannot receive into the buffers of frames.
   */
  static void configure(ChannelConfig config, FrameDecoder decoder, boolean tls) {
    config.setOption(ChannelOption.ALLOCATOR, Buffers.ALLOCATOR);
    config.setOption(ChannelOption.RECVBUF_ALLOCATOR, new ReceiveBuffers(decoder, tls));
    config.setOption(ChannelOption.WRITE_BUFFER_WATER_MARK, WATER_MARK);
    config.setOption(ChannelOption.TCP_NODELAY, true);
    config.setOption(ChannelOption.SO_KEEPALIVE, true);
    if (config instanceof EpollSocketChannelConfig) {
      // Notices a peer whose machine has failed without closing the connection.
      config.setOption(EpollChannelOption.TCP_USER_TIMEOUT, USER_TIMEOUT_MS);
      config.setOption(EpollChannelOption.TCP_KEEPIDLE, KEEPALIVE_IDLE_S);
      config.setOption(EpollChannelOption.TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S);
      config.setOption(EpollChannelOption.TCP_KEEPCNT, KEEPALIVE_PROBES);
    }
  }

  /**
   * Makes a client hand over its next large frame only when the kernel has nearly all of the last
   * one. The socket's own buffer keeps the link busy. More would only be encrypted early, into
   * further memory, by a loop that also has a session to renew.
   */
  static void sendOneFrameAtATime(ChannelConfig config) {
    config.setWriteBufferWaterMark(CLIENT_WATER_MARK);
  }

  /**
   * Stops or resumes the growth of the kernel's receive buffer. Linux grows it to many MiB for a
   * reader that takes a frame quickly. A crowd of waiting writers would fill those buffers, until
   * the machine is short of memory for TCP, and drops everybody's packets (P46).
   */
  static void freezeReceiveBuffer(ChannelConfig config, boolean frozen) {
    if (config instanceof EpollSocketChannelConfig) {
      try {
        config.setOption(BUFFER_LOCKS, frozen ? RECEIVE_BUFFER_LOCK : 0);
      } catch (ChannelException _) {
        // The kernel is older, or the connection is closed.
      }
    }
  }

  /**
   * Linux also ends a connection whose peer is alive, but takes no bytes for the user timeout. That
   * must not happen to a frame that waits for room (P46).
   */
  static void awaitReader(ChannelConfig config, boolean patiently) {
    if (config instanceof EpollSocketChannelConfig) {
      config.setOption(EpollChannelOption.TCP_USER_TIMEOUT, patiently ? 0 : USER_TIMEOUT_MS);
    }
  }
}
