package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.DiskList;
import io.lockstep.tools.local.LocalCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Hands the daemons of a machine over to the package's units. Confined to its caller. */
public record SystemdUnits(LocalCluster cluster, Consumer<String> progress) {
  private static final Path DEFAULTS = Path.of("/etc/default/lockstep");
  private static final Path USUAL = Path.of("/root/.lockstep/machine");
  private static final String KEY = "LOCKSTEP_DIR=";

  /** A value with a comment behind it, as tools/package/read-defaults tells them apart. */
  private static final Pattern COMMENTED =
      Pattern.compile("^((?:'[^']*'|\"(?:[^\"\\\\]|\\\\.)*\"|\\\\.|[^'\"\\\\])*?)\\s+#.*");

  /** Names the command that starts this machine at boot, if that would work here. */
  public static Optional<String> advice(Path top) throws IOException, UserError {
    String option = top.equals(USUAL) ? "" : " --dir " + Shell.quote(top);
    return isPossible()
        ? Optional.of("to start at boot: lockstep cluster enable" + option)
        : Optional.empty();
  }

  private static boolean isPossible() throws UserError {
    return "root".equals(System.getProperty("user.name"))
        && Files.isDirectory(Path.of("/run/systemd/system"))
        // A source tree would build at boot.
        && Files.isDirectory(LocalCluster.launcher().resolveSibling("product"));
  }

  /** Returns when systemd runs all daemons, and they are ready. Mounts stay. */
  public void enable() throws IOException, UserError, InterruptedException {
    if (!isPossible()) {
      throw UserError.failed(
          "this needs root, a running systemd, and Lockstep from a .deb or .tar.gz; other service"
              + " managers can run: lockstep cluster run ROLE");
    }
    ClusterDirectory directory = cluster.directory();
    // These two units do nothing until this machine has a master, or the mirror service.
    List<String> units =
        new ArrayList<>(List.of("lockstep-master", ofRole(ClusterDirectory.MIRROR)));
    directory.storages().forEach(role -> units.add(ofStorage(role)));
    installUnits();
    keepDirectory(DEFAULTS, directory.top());
    systemctl("enable", units);
    // systemctl does not sync its links.
    DurableFiles.sync(Path.of("/etc/systemd/system/multi-user.target.wants"));
    // A daemon that systemd runs already has no file for its output.
    cluster.stop(
        directory.roles().stream()
            .filter(role -> Files.exists(directory.errorFile(role)))
            .toList());
    systemctl("start", units);
  }

  private static void installUnits() throws IOException, UserError, InterruptedException {
    Path script = LocalCluster.launcher().resolveSibling("tools/package/install-units");
    // It waits only for systemctl, which bounds its calls.
    if (new ProcessBuilder(script.toString()).inheritIO().start().waitFor() != 0) {
      throw UserError.failed("the units were not installed; mend that, and repeat this command");
    }
  }

  static String ofRole(String role) {
    return role.equals(ClusterDirectory.MIRROR) ? "lockstep-mirror" : ofStorage(role);
  }

  static String ofStorage(String role) {
    int number = DiskList.number(role);
    return "lockstep-storage" + (number == 1 ? "" : "@" + number);
  }

  /** Tells the units their directory. It only appends, because the last line of a key counts. */
  static void keepDirectory(Path defaults, Path top) throws IOException, UserError {
    Path before = USUAL;
    for (String line : Files.exists(defaults) ? Files.readAllLines(defaults) : List.<String>of()) {
      if (line.strip().startsWith(KEY)) {
        Matcher commented = COMMENTED.matcher(line.strip().substring(KEY.length()));
        String value = commented.replaceFirst("$1").strip();
        before = Path.of(value.replaceAll("^([\"'])(.*)\\1$", "$2").replaceAll("\\\\(.)", "$1"));
      }
    }
    if (before.equals(top)) {
      return;
    }
    if (new ClusterDirectory(before).hasJoined()) {
      throw UserError.failed(
          "the units are for the machine in %s; to run this one instead, write %s%s into %s",
          before, KEY, Shell.quote(top), defaults);
    }
    String line = "\n" + KEY + '"' + top.toString().replaceAll("[\"\\\\]", "\\\\$0") + "\"\n";
    Files.createDirectories(defaults.getParent());
    Files.writeString(defaults, line, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    DurableFiles.sync(defaults);
    DurableFiles.sync(defaults.getParent());
  }

  private void systemctl(String verb, List<String> units)
      throws IOException, UserError, InterruptedException {
    List<String> command = new ArrayList<>(List.of("systemctl", verb));
    command.addAll(units);
    progress.accept(String.join(" ", command));
    // The units bound the wait.
    if (new ProcessBuilder(command).inheritIO().start().waitFor() != 0) {
      throw UserError.failed("systemctl %s failed; mend that, and repeat this command", verb);
    }
  }
}
