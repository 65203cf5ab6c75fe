package io.lockstep.tools.records;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import io.lockstep.wire.netty.ListenAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Chooses the port of a daemon and stores it in a file, so that it stays the same over restarts.
 * The port is a free one in 20000-29999. If another process has taken it meanwhile, a new one is
 * chosen. Immutable.
 */
public final class PortFile {
  static final int PORT_MIN = 20_000;
  static final int PORT_MAX = 29_999;
  private static final int TRIES = 200;
  private static final int CONNECT_MS = 1000;

  private static final long KEPT_WAIT_NS = TimeUnit.SECONDS.toNanos(2);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private final Path file;

  public PortFile(Path file) {
    this.file = file;
  }

  /** The stored port if it is still free, else another free one, which is then stored. */
  public int choose(String host) throws IOException, UserError {
    int kept = kept();
    if (kept != 0 && awaitFree(host, kept)) {
      return kept;
    }
    // Random, so that daemons that start together do not try the same ports in the same order.
    SplittableRandom random = new SplittableRandom();
    for (int i = 0; i < TRIES; i++) {
      int port = random.nextInt(PORT_MIN, PORT_MAX + 1);
      if (tryReserve(host, port)) {
        keep(port);
        return port;
      }
    }
    throw UserError.failed(
        "no free port found on %s in %d-%d (%d tried)", host, PORT_MIN, PORT_MAX, TRIES);
  }

  /** The stored port, or 0. */
  public int kept() throws IOException {
    try {
      int port = Integer.parseInt(DurableFiles.textOrEmpty(file).trim());
      return port >= 1 && port <= 65_535 ? port : 0;
    } catch (NumberFormatException _) {
      return 0;
    }
  }

  public void keep(int port) throws IOException {
    if (kept() == port) {
      return;
    }
    Files.createDirectories(file.getParent());
    Path fresh = file.resolveSibling(file.getFileName() + ".new");
    Files.writeString(fresh, port + "\n");
    DurableFiles.sync(fresh);
    DurableFiles.move(fresh, file);
  }

  /** Waits for a moment, because the sockets of a killed process briefly outlive it. */
  private static boolean awaitFree(String host, int port) {
    long deadlineNs = System.nanoTime() + KEPT_WAIT_NS;
    while (!isFree(host, port)) {
      if (System.nanoTime() - deadlineNs >= 0) {
        return false;
      }
      LockSupport.parkNanos(POLL_NS);
    }
    return true;
  }

  /**
   * Keeps other choosers off an unused port for a minute, because a launcher chooses a master's
   * port long before the master binds it. A closed connection stays on the port in TIME_WAIT. Linux
   * then refuses the first bind here, but not that of a server, which has SO_REUSEADDR.
   */
  static boolean tryReserve(String host, int port) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.setReuseAddress(false);
      probe.bind(new InetSocketAddress(ListenAddress.forOthers(host), port));
      // A connection inherits this, and lets a server bind only if both have it.
      probe.setReuseAddress(true);
      leaveConnection(probe);
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  private static void leaveConnection(ServerSocket listener) {
    try (Socket client = new Socket(Proxy.NO_PROXY)) {
      client.connect(listener.getLocalSocketAddress(), CONNECT_MS);
      listener.setSoTimeout(CONNECT_MS);
      // The side that closes first gets TIME_WAIT.
      listener.accept().close();
    } catch (IOException _) {
      // A firewall is in the way. The port is free all the same, only not reserved.
    }
  }

  static boolean isFree(String host, int port) {
    try (ServerSocket probe = new ServerSocket()) {
      probe.setReuseAddress(true);
      probe.bind(new InetSocketAddress(ListenAddress.forOthers(host), port));
      return true;
    } catch (IOException _) {
      return false;
    }
  }
}
