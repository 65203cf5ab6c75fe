package io.lockstep.tools.cluster;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Entries;
import io.lockstep.tools.config.HomePath;
import io.lockstep.tools.config.SecretFile;
import io.lockstep.wire.identity.Holder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The addresses of a cluster's masters, and its secret. They come from {@code --master}, from
 * {@code --dir} of a quickstart, from {@code LOCKSTEP_MASTER}, or from the latest quickstart, in
 * that order. Immutable.
 *
 * @param masters host:port of each master
 * @param secretFile the file with the cluster's secret
 */
public record ClusterAddress(List<String> masters, Path secretFile) {
  private static final String MASTER = "LOCKSTEP_MASTER";

  public ClusterAddress {
    masters = List.copyOf(masters);
  }

  /** The options given on the command line; null for each that is absent. */
  public record Hints(String master, Path directory, Path secretFile) {}

  /** Fails on a client, for a command that would otherwise begin, and be refused only later. */
  public void requireServer() throws UserError {
    if (SecretFile.read(secretFile).holder().isClient()) {
      throw UserError.failed(Holder.ONLY_MOUNTS);
    }
  }

  /** Whether the command line or the environment names a cluster. */
  public static boolean isNamed(Hints hints, Map<String, String> environment) {
    return hints.master() != null || hints.directory() != null || isSet(environment, MASTER);
  }

  /** Whether a directory above it keeps this user out. */
  private static boolean isHidden(Path path) {
    Path above = path.getParent();
    return Files.isDirectory(above) ? !Files.isExecutable(above) : isHidden(above);
  }

  private static boolean isSet(Map<String, String> environment, String name) {
    return !environment.getOrDefault(name, "").isEmpty();
  }

  public static ClusterAddress find(Hints hints, Map<String, String> environment) throws UserError {
    try {
      if (hints.master() == null && hints.directory() != null) {
        ClusterDirectory named = new ClusterDirectory(hints.directory());
        if (isHidden(named.secretFile())) {
          throw UserError.failed(
              "this user may not read %s: repeat this command with sudo", named.top());
        }
        List<String> masters = List.of(named.masterAddress().split(","));
        return new ClusterAddress(
            masters, hints.secretFile() == null ? named.knownSecret() : hints.secretFile());
      }
      Optional<ClusterDirectory> quickstart =
          hints.directory() != null
              ? Optional.of(new ClusterDirectory(hints.directory()))
              : latestOrStopped();
      if (!isNamed(hints, environment) && quickstart.isEmpty()) {
        throw UserError.misuse(
            "which cluster? %s",
            new RootsMachine(Path.of("/")).advice(System.getProperty("user.name")));
      }
      Path secret = secretFile(hints, environment, quickstart);
      if (hints.master() != null) {
        return new ClusterAddress(addresses("--master", hints.master()), secret);
      }
      if (isSet(environment, MASTER)) {
        return new ClusterAddress(addresses(MASTER, environment.get(MASTER)), secret);
      }
      return new ClusterAddress(List.of(quickstart.get().masterAddress().split(",")), secret);
    } catch (IOException e) {
      throw UserError.failed("the quickstart's directory cannot be read: %s", IoReason.withFile(e));
    }
  }

  /**
   * The addresses of masters in a text, host:port of each.
   *
   * @param origin where the text comes from, for error messages
   */
  public static List<String> addresses(String origin, String value) throws UserError {
    return new Entries(origin, Map.of("masters", value)).addresses("masters");
  }

  private static Path secretFile(
      Hints hints, Map<String, String> environment, Optional<ClusterDirectory> quickstart)
      throws UserError {
    if (hints.secretFile() != null) {
      return hints.secretFile();
    }
    String fromEnvironment = environment.get("LOCKSTEP_SECRET_FILE");
    if (fromEnvironment != null && !fromEnvironment.isEmpty()) {
      return HomePath.expand(fromEnvironment);
    }
    if (quickstart.isEmpty()) {
      throw UserError.misuse(
          "where is the cluster's secret? give --secret-file FILE or set LOCKSTEP_SECRET_FILE");
    }
    return quickstart.get().knownSecret();
  }

  /** A stopped machine is still part of its cluster, whose other machines go on. */
  private static Optional<ClusterDirectory> latestOrStopped() throws IOException {
    List<ClusterDirectory> machines = ClusterDirectory.machines();
    return ClusterDirectory.latest()
        .or(() -> machines.size() == 1 ? Optional.of(machines.getFirst()) : Optional.empty())
        // Without its certificate, a machine is in no list, and its owner needs to hear that.
        .or(() ->
            Optional.of(ClusterDirectory.usualMachine())
                .filter(usual ->
                    usual.isMachine() && !usual.exists() && Files.exists(usual.mastersFile())));
  }
}
