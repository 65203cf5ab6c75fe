package io.lockstep.tools.process;

import io.lockstep.tools.UserError;
import io.lockstep.tools.records.PortFile;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.netty.Credentials;
import io.lockstep.wire.netty.Identity;
import io.lockstep.wire.netty.ListenAddress;
import io.lockstep.wire.netty.NettyServer;
import io.lockstep.wire.netty.ServerOptions;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.nio.file.Path;

/**
 * The listening server of a daemon. It uses the configured port, else the port of the last run,
 * else a free one. Immutable.
 *
 * @param server accepts the connections
 * @param address host:port at which others reach it
 */
record Listener(NettyServer server, String address) {
  private static final int TRIES = 10;

  /**
   * Where a daemon listens. Immutable.
   *
   * @param announced the host at which others reach it; empty = {@code host}
   * @param port 0 = the port of the last run, else a free one
   */
  record Place(String host, String announced, int port) {
    /** Refuses a place that does not go with the credentials. */
    void check(Credentials credentials) throws UserError, IOException {
      InetAddress bound = ListenAddress.onlyHere(host);
      if (credentials instanceof Credentials.Secret && !bound.isLoopbackAddress()) {
        throw UserError.misuse(
            "host is \"%s\", expected a loopback address (127.0.0.1): for others, the secret file"
                + " must hold a certificate",
            host);
      }
      if (HostPort.isWildcard(announced.isEmpty() ? host : announced)) {
        throw UserError.misuse(
            "the address is \"%s\", where nobody can connect: give --address HOST, where others"
                + " reach it",
            announced.isEmpty() ? host : announced);
      }
    }

    String address(int boundPort) {
      return new HostPort(announced.isEmpty() ? host : announced, boundPort).toString();
    }
  }

  /**
   * Binds the port and starts the server.
   *
   * @param data the directory that remembers the port
   */
  static Listener start(
      Place place, Path data, Credentials credentials, Identity identity, RequestHandler handler)
      throws IOException, UserError {
    String host = place.host();
    int told = place.port();
    PortFile ports = new PortFile(data.resolve("port"));
    for (int attempt = 1; ; attempt++) {
      int port = told != 0 ? told : ports.choose(host);
      NettyServer server =
          new NettyServer(
              new ServerOptions(host, port, credentials, identity, Fatal.INSTANCE), handler);
      try {
        server.start();
        ports.keep(port);
        return new Listener(server, place.address(port));
      } catch (IOException e) {
        if (!isInUse(e)) {
          throw e;
        }
        // Another process took the port after it was found free.
        if (told != 0 || attempt == TRIES) {
          throw UserError.failed("port %d of %s is in use", port, host);
        }
      }
    }
  }

  private static boolean isInUse(IOException e) {
    return e.getCause() instanceof BindException
        || String.valueOf(e.getMessage()).contains("Address already in use");
  }
}
