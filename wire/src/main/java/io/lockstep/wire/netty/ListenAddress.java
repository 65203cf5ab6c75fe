package io.lockstep.wire.netty;

import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.util.List;
import java.util.function.Predicate;

/** Chooses among the addresses of a name the one to listen on. Immutable. */
public final class ListenAddress {
  private ListenAddress() {}

  /** The first that other machines can reach here, else {@link #onlyHere}. */
  public static InetAddress forOthers(String host) throws UnknownHostException {
    return choose(List.of(InetAddress.getAllByName(host)), ListenAddress::isOwn);
  }

  /** The first loopback address, else the first of all. */
  public static InetAddress onlyHere(String host) throws UnknownHostException {
    return choose(List.of(InetAddress.getAllByName(host)), _ -> false);
  }

  static InetAddress choose(List<InetAddress> all, Predicate<InetAddress> isOwn) {
    return all.stream()
        .filter(each -> all.size() > 1 && !each.isLoopbackAddress() && !each.isLinkLocalAddress())
        .filter(isOwn)
        .findFirst()
        .or(() -> all.stream().filter(InetAddress::isLoopbackAddress).findFirst())
        .orElse(all.getFirst());
  }

  private static boolean isOwn(InetAddress address) {
    try {
      return NetworkInterface.getByInetAddress(address) != null;
    } catch (SocketException _) {
      return false;
    }
  }
}
