package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.List;

/** Finds the address of this machine that another one sees. Immutable. */
public final class OwnAddress {
  private OwnAddress() {}

  /**
   * The address from which this machine reaches the first of {@code servers} to which it has a
   * route. Nothing is sent.
   *
   * @param servers host:port of each
   */
  public static String towards(List<String> servers) throws UserError {
    for (String server : servers) {
      int colon = server.lastIndexOf(':');
      String host = server.substring(0, colon).replaceAll("[\\[\\]]", "");
      for (InetAddress address : addresses(host)) {
        try (DatagramSocket socket = new DatagramSocket()) {
          socket.connect(
              new InetSocketAddress(address, Integer.parseInt(server.substring(colon + 1))));
          return socket.getLocalAddress().getHostAddress().replaceAll("%.*", "");
        } catch (IOException | RuntimeException _) {
          // No route to this one.
        }
      }
    }
    throw UserError.failed(
        "this machine has no route to %s; give its address with --listen", servers);
  }

  private static List<InetAddress> addresses(String host) {
    try {
      return List.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException _) {
      return List.of();
    }
  }
}
