package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import io.lockstep.wire.HostPort;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * What to mount: {@code VOLUME[@SNAPSHOT][/SUBDIR]}, or as mount(8) and fstab name it, {@code
 * HOST[:PORT][,...]:[/]VOLUME[/SUBDIR]}. Immutable.
 *
 * @param text as it was given
 * @param masters host:port of each master; none if the text names no host
 * @param volume the volume's name
 * @param directory the names on the way from the volume's root to the directory to mount
 * @param snapshot its name; empty = the volume as it is
 */
public record MountSource(
    String text, List<String> masters, String volume, List<String> directory, String snapshot) {

  public MountSource {
    masters = List.copyOf(masters);
    directory = List.copyOf(directory);
  }

  /** Does not check the name of the volume. */
  public static MountSource parse(String text) throws UserError {
    // Only the volume cannot have a colon, and no host has a slash or an @.
    int hostsEnd = text.split("[/@]", -1)[0].lastIndexOf(':');
    List<String> masters = new ArrayList<>();
    if (hostsEnd >= 0) {
      for (String host : text.substring(0, hostsEnd).split(",", -1)) {
        masters.add(address(host));
      }
    }
    String path = text.substring(hostsEnd + 1);
    List<String> names = Stream.of(path.split("/", -1)).filter(name -> !name.isEmpty()).toList();
    if (names.isEmpty() || names.contains(".") || names.contains("..")) {
      throw UserError.misuse(
          "\"%s\" names no volume: expected VOLUME[/DIRECTORY] or HOST[,HOST]:/VOLUME[/DIRECTORY]",
          text);
    }
    String[] first = names.getFirst().split("@", 2);
    String snapshot = first.length == 1 ? "" : first[1];
    if (first.length == 2 && snapshot.isEmpty()) {
      throw UserError.misuse("\"%s\" names no snapshot: expected VOLUME@SNAPSHOT", text);
    }
    return new MountSource(text, masters, first[0], names.subList(1, names.size()), snapshot);
  }

  private static String address(String host) throws UserError {
    HostPort address = HostPort.parseMaster(host);
    if (address == null) {
      throw UserError.misuse("\"%s\" is no master: expected HOST or HOST:PORT", host);
    }
    return address.toString();
  }

  /** How the mount table names it: as in fstab, so that {@code mount -a} finds what is mounted. */
  public String device() {
    return masters.isEmpty() ? "lockstep:" + text : text;
  }
}
