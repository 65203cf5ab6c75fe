package io.lockstep.tools.config;

import io.lockstep.core.Shell;
import java.nio.file.Path;
import java.util.List;

/**
 * The settings of a mount. Immutable.
 *
 * @param source the volume, and the directory in it
 * @param directory the mount point
 * @param masters host:port of each master
 * @param secretFile the file with the cluster's secret
 * @param options mount options, as after {@code -o}
 * @param waitNs how long to wait for the master and the volume
 * @param readyFile written when the mount is ready, or null
 * @param logFile the log, or null for stderr
 */
public record MountSettings(
    MountSource source,
    Path directory,
    List<String> masters,
    Path secretFile,
    List<String> options,
    long waitNs,
    Path readyFile,
    Path logFile) {

  public MountSettings {
    masters = List.copyOf(masters);
    options = List.copyOf(options);
  }

  /** Those of {@code lockstep mount} that mount the same again, quoted for a shell. */
  public String arguments() {
    // How the first command has waited must not make a later one wait without end.
    List<String> lasting =
        options.stream().filter(each -> !each.equals("bg") && !each.equals("fg")).toList();
    String flags = lasting.isEmpty() ? "" : " -o " + Shell.quote(String.join(",", lasting));
    return Shell.quote(source.text()) + " " + Shell.quote(directory) + flags;
  }
}
