package io.lockstep.tools.machine;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.process.MountPoint;
import io.lockstep.tools.quickstart.LocalCluster;
import io.lockstep.tools.quickstart.LocalProcesses;
import io.lockstep.tools.records.ReadyFile;
import io.lockstep.tools.records.StoppedMount;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Ends the mounts of a machine when it stops, and mounts them again when it starts. Otherwise
 * programs would go on saving to the local disk below. Internal. Confined to its caller.
 */
public final class MachineMounts {
  /**
   * A line of fstab may have options that only mount(8) knows. If systemd knows the line, it may be
   * mounting it just now, and has to own the process. The mount has its own deadline.
   */
  private static final String SCRIPT =
"""
if ((EUID == 0)) && findmnt --fstab -t lockstep,fuse.lockstep -M "$2" >/dev/null; then
        [[ $(systemctl show -P SourcePath "$2") != /etc/fstab ]] || exec systemctl start "$2"
        exec mount "$2"
      fi
exec "$0" mount --dir "$1" --wait 60s\s""";

  /** The flags that a remount can change, each with its default first. */
  private static final List<List<String>> FLAGS =
      List.of(
          List.of("rw", "ro"),
          List.of("exec", "noexec"),
          List.of("nosuid", "suid"),
          List.of("nodev", "dev"));

  private final LocalCluster cluster;
  private final Consumer<String> progress;
  private final Path state = ClusterDirectory.state();

  public MachineMounts(LocalCluster cluster, Consumer<String> progress) {
    this.cluster = cluster;
    this.progress = progress;
  }

  /** A full disk does not keep the mounts from ending. */
  public void stop() throws IOException, UserError {
    LocalProcesses local = new LocalProcesses(cluster, progress);
    Path machine = cluster.directory().top().toRealPath();
    List<StoppedMount> noted = new ArrayList<>();
    for (ReadyFile live : local.mounts()) {
      Path directory = Path.of(live.address());
      try {
        if (new MountPoint(directory).isThere()) {
          StoppedMount mount = new StoppedMount(directory, machine, arguments(live), 0, false);
          mount.write(state);
          noted.add(mount);
        }
      } catch (IOException e) {
        progress.accept("no start will mount " + directory + " again: " + IoReason.withFile(e));
      }
    }
    local.stopMounts();
    for (StoppedMount mount : noted) {
      progress.accept(mount.directory() + " is unmounted until the next start");
      protect(mount);
    }
  }

  /** Those that made the mount, and what a remount has changed since. */
  private static String arguments(ReadyFile live) throws IOException {
    String first = live.mountArguments();
    List<String> asked = List.of(first.split("[ ,']", -1));
    List<String> now =
        List.of(
            lastLine("findmnt", "-nC", "-o", "VFS-OPTIONS", "-M", live.address()).split(",", -1));
    boolean snapshot = first.split(" ", 2)[0].contains("@");
    StringBuilder all = new StringBuilder(first);
    for (List<String> pair : FLAGS) {
      boolean usual = asked.lastIndexOf(pair.get(0)) >= asked.lastIndexOf(pair.get(1));
      boolean usualNow =
          pair.get(0).startsWith("no") ? now.contains(pair.get(0)) : !now.contains(pair.get(1));
      if (usual != usualNow && now.size() > 1 && !(snapshot && pair.contains("ro"))) {
        all.append(" -o ").append(pair.get(usualNow ? 0 : 1));
      }
    }
    return all.toString();
  }

  private void protect(StoppedMount mount) {
    try {
      mount.protect(state);
    } catch (IOException e) {
      progress.accept("programs can still write to the local disk there: " + IoReason.withFile(e));
    }
  }

  /** Tries all, and then fails if one is still missing. */
  public void start() throws IOException, UserError {
    List<String> failures = new ArrayList<>();
    for (StoppedMount mount : StoppedMount.of(state, cluster.directory().top())) {
      if (!mount.isBare()) {
        mount.forget(state);
        continue;
      }
      progress.accept("mounting " + mount.directory());
      String said = runMount(mount);
      if (new MountPoint(mount.directory()).isThere()) {
        mount.asRestored().write(state);
      } else {
        mount.write(state);
        protect(mount);
        failures.add(mount.directory() + " is not mounted again: " + said);
      }
    }
    if (!failures.isEmpty()) {
      throw UserError.failed(
          "%s; mend that and repeat this command, or give the mount up with lockstep umount DIR",
          String.join("; ", failures));
    }
  }

  private static String runMount(StoppedMount mount) throws IOException, UserError {
    return lastLine(
        "bash",
        "-c",
        SCRIPT + mount.arguments(),
        LocalCluster.launcher().toString(),
        mount.machine().toString(),
        mount.directory().toString());
  }

  private static String lastLine(String... words) throws IOException {
    Process command = new ProcessBuilder(words).redirectErrorStream(true).start();
    command.getOutputStream().close();
    try (BufferedReader output = command.inputReader(StandardCharsets.UTF_8)) {
      return output.lines().reduce("", (earlier, later) -> later).replaceFirst("^lockstep: ", "");
    }
  }
}
