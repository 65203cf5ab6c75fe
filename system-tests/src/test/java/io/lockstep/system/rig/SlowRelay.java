package io.lockstep.system.rig;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Passes TCP connections on, and delays all bytes in both directions: a network with a long way.
 * The kernels on which the tests run cannot do that. What is under way is bounded. Thread-safe.
 */
final class SlowRelay {
  /** The relay for a port listens this much above it. */
  static final int OFFSET = 1_000;

  private static final int CHUNK_BYTES = 64 << 10;
  private static final int CHUNKS_MAX = 256;

  /** Bytes on their way; none = the end of the stream. Immutable. */
  private static final class Chunk {
    final byte[] bytes;
    final long dueNs;

    Chunk(byte[] bytes, long dueNs) {
      this.bytes = bytes;
      this.dueNs = dueNs;
    }
  }

  private final InetSocketAddress target;
  private final long delayNs;

  private SlowRelay(InetSocketAddress target, long delayNs) {
    this.target = target;
    this.delayNs = delayNs;
  }

  /**
   * Runs until it is killed.
   *
   * @param words the delay of each direction in ms, a host, and its ports
   */
  public static void main(String[] words) throws IOException {
    long delayNs = TimeUnit.MILLISECONDS.toNanos(Long.parseLong(words[0]));
    InetAddress host = InetAddress.getByName(words[1]);
    for (String port : Arrays.asList(words).subList(2, words.length)) {
      InetSocketAddress target = new InetSocketAddress(host, Integer.parseInt(port));
      listen(target.getPort() + OFFSET, new SlowRelay(target, delayNs));
    }
    System.out.println("ready");
  }

  /** Starts a relay that listens on {@code port}; 0 = any. Returns its socket. */
  static ServerSocket listen(int port, InetSocketAddress target, long delayNs) throws IOException {
    return listen(port, new SlowRelay(target, delayNs));
  }

  private static ServerSocket listen(int port, SlowRelay relay) throws IOException {
    ServerSocket server = new ServerSocket(port);
    start(() -> {
      while (true) {
        relay.pass(server.accept());
      }
    });
    return server;
  }

  private interface Work {
    void run() throws IOException, InterruptedException;
  }

  /** Runs until the work ends, or a socket that it uses. */
  private static void start(Work work) {
    Thread thread =
        new Thread(() -> {
          try {
            work.run();
          } catch (IOException | InterruptedException e) {
            // The connection has ended, and both of its sockets are closed.
          }
        });
    thread.start();
  }

  private void pass(Socket client) throws IOException {
    Socket server = new Socket();
    try {
      server.connect(target);
    } catch (IOException e) {
      client.close();
      return;
    }
    client.setTcpNoDelay(true);
    server.setTcpNoDelay(true);
    pass(client, server);
    pass(server, client);
  }

  private void pass(Socket from, Socket to) {
    BlockingQueue<Chunk> way = new ArrayBlockingQueue<>(CHUNKS_MAX);
    start(() -> read(from, way));
    start(() -> write(way, from, to));
  }

  private void read(Socket from, BlockingQueue<Chunk> way) throws InterruptedException {
    byte[] buffer = new byte[CHUNK_BYTES];
    int count;
    do {
      try {
        InputStream in = from.getInputStream();
        count = in.read(buffer);
      } catch (IOException e) {
        count = -1;
      }
      way.put(new Chunk(Arrays.copyOf(buffer, Math.max(0, count)), System.nanoTime() + delayNs));
    } while (count > 0);
  }

  private static void write(BlockingQueue<Chunk> way, Socket from, Socket to)
      throws IOException, InterruptedException {
    try (from;
        to) {
      OutputStream out = to.getOutputStream();
      for (Chunk chunk = way.take(); chunk.bytes.length > 0; chunk = way.take()) {
        for (long leftNs = chunk.dueNs - System.nanoTime();
            leftNs > 0;
            leftNs = chunk.dueNs - System.nanoTime()) {
          LockSupport.parkNanos(leftNs);
        }
        out.write(chunk.bytes);
      }
    } finally {
      // The reader may wait for room.
      way.clear();
    }
  }
}
