package io.lockstep.tools.cluster;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.regex.Pattern;

/**
 * Tells a user who cannot read root's home whether root has made this machine part of a cluster.
 * Immutable.
 *
 * @param top the root directory
 */
record RootsMachine(Path top) {
  private static final String UNIT =
      "etc/systemd/system/multi-user.target.wants/lockstep-master.service";

  /** A process that a unit has started, or that uses the certificate of a machine of root. */
  private static final Pattern COMMAND =
      Pattern.compile(
          "(?s)lockstep\\.jar\0(cluster\0run\0|.*\0--secret-file=/root/\\.lockstep/machine/)");

  /** False if the daemons neither run nor start at boot. */
  boolean isEvident() {
    if (Files.exists(top.resolve(UNIT), LinkOption.NOFOLLOW_LINKS)) {
      return true;
    }
    try (DirectoryStream<Path> processes =
        Files.newDirectoryStream(top.resolve("proc"), "[0-9]*")) {
      for (Path process : processes) {
        if (isOfMachine(process)) {
          return true;
        }
      }
      return false;
    } catch (IOException _) {
      return false;
    }
  }

  private static boolean isOfMachine(Path process) {
    try {
      return COMMAND
          .matcher(Files.readString(process.resolve("cmdline"), StandardCharsets.ISO_8859_1))
          .find();
    } catch (IOException _) {
      // It has just ended.
      return false;
    }
  }

  /** What a user can do whose command has found no cluster. */
  String advice(String user) {
    String usual =
        "no quickstart runs, and this machine has joined none: run this command on a server of the"
            + " cluster, give --master HOST:PORT or --dir DIR, or run lockstep quickstart";
    if (user.equals("root")) {
      return usual;
    }
    return isEvident()
        ? "only root may use the cluster of this machine: repeat this command with sudo"
        : usual + "; if root has set this machine up, repeat this command with sudo";
  }
}
