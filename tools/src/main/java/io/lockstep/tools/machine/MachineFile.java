package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.DiskList;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.YamlFile;
import io.lockstep.tools.config.ZoneName;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.netty.ListenAddress;
import java.io.IOException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * What one of several machines is called and where its processes listen. A YAML file, so that an
 * operator can change the address. Immutable.
 *
 * @param name unique in the cluster
 * @param listen a host name or address of this machine that the other machines reach
 * @param port of its master, if it has one; its disks have the next ports
 * @param zone that its storage daemons announce; empty = none
 */
public record MachineFile(String name, String listen, int port, String zone) {
  private static final int NAME_LENGTH_MAX = 64;
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._-]{1,64}");
  private static final Pattern HOST = Pattern.compile("[^\\s,\\[\\]]{1,255}");

  private static final Pattern PLAIN_HOST = Pattern.compile("(?i)[0-9.]+|.*:.*|.*localhost.*");

  /** In no zone. */
  public MachineFile(String name, String listen, int port) {
    this(name, listen, port, "");
  }

  /** With the address as name, unless another one is given. */
  public static MachineFile of(String name, String listen, int port) throws UserError {
    String host = checked(listen);
    // A name that begins with a dash would be taken for an option.
    String usual = host.replaceFirst("^:", "0:").replaceAll("[:%]", "-");
    return new MachineFile(name == null ? usual : name, host, port);
  }

  /** The same machine at another address. */
  MachineFile movedTo(String address) throws UserError {
    return new MachineFile(name, checked(address), port, zone);
  }

  public MachineFile inZone(String other) {
    return new MachineFile(name, listen, port, other);
  }

  private static String checked(String listen) throws UserError {
    String host = HostPort.withoutBrackets(listen);
    if (!HOST.matcher(host).matches() || HostPort.parse(listen) != null) {
      throw UserError.misuse(
          "--listen is \"%s\", expected a host name or address, without a port", listen);
    }
    if (HostPort.isWildcard(host)) {
      throw UserError.misuse(
          "--listen is \"%s\", which stands for every address of this machine; give the one that"
              + " the other machines reach",
          listen);
    }
    refuseHiddenLoopback(host);
    return host;
  }

  /**
   * Debian gives a machine's own name the address 127.0.1.1. Who types a loopback address means it.
   */
  private static void refuseHiddenLoopback(String host) throws UserError {
    if (PLAIN_HOST.matcher(host).matches()) {
      return;
    }
    try {
      InetAddress address = ListenAddress.forOthers(host);
      if (address.isLoopbackAddress()) {
        throw UserError.misuse(
            "--listen is \"%s\", which means %s here, so no other machine could connect; give this machine's address (hostname -I shows it), or write that address for %s into /etc/hosts",
            host, address.getHostAddress(), host);
      }
    } catch (UnknownHostException _) {
      // The start of the daemons reports that.
    }
  }

  public static MachineFile read(Path file) throws UserError {
    Entries entries = YamlFile.read(file);
    MachineFile read =
        new MachineFile(
            entries.text("name", "", NAME, "up to 64 letters, digits, dots, dashes, underscores"),
            entries.text("listen", "", HOST, "a host name or address, without brackets"),
            entries.integer("port", HostPort.MASTER_PORT, 1, 65_534),
            ZoneName.read(entries));
    entries.refuseOthers();
    if (read.name.isEmpty() || read.listen.isEmpty()) {
      throw UserError.misuse("%s: expected the keys name and listen, each with a value", file);
    }
    return read;
  }

  public void write(Path file) throws IOException {
    // Versions before 0.3 refuse the key.
    String zoneLine = zone.isEmpty() ? "" : String.format("zone: \"%s\"%n", zone);
    DurableFiles.replace(
        file,
        String.format("name: \"%s\"%nlisten: \"%s\"%nport: %d%n%s", name, listen, port, zoneLine)
            .getBytes(StandardCharsets.UTF_8));
  }

  /** host:port of its master. */
  public String masterAddress() {
    return new HostPort(listen, port).toString();
  }

  /** The name of one of its storage daemons: {@code oak}, {@code oak-disk2}, and so on. */
  public String storageName(String role) {
    int number = DiskList.number(role);
    String suffix = number == 1 ? "" : "-disk" + number;
    return name.substring(Math.max(0, name.length() + suffix.length() - NAME_LENGTH_MAX)) + suffix;
  }
}
