package io.lockstep.wire;

import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Where a process listens. As text it is HOST:PORT, with an IPv6 address in brackets: {@code
 * [::1]:14240}. Immutable.
 *
 * @param host a name or an address, without brackets
 * @param port 1 to 65535
 */
public record HostPort(String host, int port) {
  private static final Pattern TEXT =
      Pattern.compile("(?:\\[([0-9a-fA-F:.]+(?:%\\w+)?)\\]|([^:\\s\\[\\]]+)):(\\d{1,5})");
  private static final int PORT_MAX = 65_535;

  /** The port of masters that are not told another one. */
  public static final int MASTER_PORT = 14_240;

  /** The address, or null if {@code text} is not HOST:PORT. */
  public static @Nullable HostPort parse(String text) {
    Matcher parts = TEXT.matcher(text);
    if (!parts.matches()) {
      return null;
    }
    int port = Integer.parseInt(parts.group(3));
    String host = parts.group(1) == null ? parts.group(2) : parts.group(1);
    return port < 1 || port > PORT_MAX ? null : new HostPort(host, port);
  }

  /** The address of a master, or null. A host alone means {@link #MASTER_PORT}. */
  public static @Nullable HostPort parseMaster(String text) {
    HostPort whole = parse(text);
    if (whole != null) {
      return whole;
    }
    boolean bare = text.indexOf(':') != text.lastIndexOf(':') && !text.startsWith("[");
    return parse((bare ? "[" + text + "]" : text) + ":" + MASTER_PORT);
  }

  /** A host as this record keeps it: {@code [::1]} becomes {@code ::1}. */
  public static String withoutBrackets(String host) {
    return host.replaceFirst("^\\[(.+)\\]$", "$1");
  }

  /** Whether nobody can connect to this host: it stands for all addresses of a machine. */
  public static boolean isWildcard(String host) {
    return host.matches("[0.]+|[0:]*::[0:]*|(0+:){7}0+");
  }

  @Override
  public String toString() {
    return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
  }
}
