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
      StoppedMount mount =
          new StoppedMount(Path.of(live.address()), machine, live.mountArguments(), 0, false);
      try {
        if (new MountPoint(mount.directory()).isThere()) {
          mount.write(state);
          noted.add(mount);
        }
      } catch (IOException e) {
        progress.accept(
            "no start will mount " + mount.directory() + " again: " + IoReason.withFile(e));
      }
    }
    local.stopMounts();
    for (StoppedMount mount : noted) {
      progress.accept(mount.directory() + " is unmounted until the next start");
      protect(mount);
    }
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

  /** Returns the last line that the command has printed. */
  private static String runMount(StoppedMount mount) throws IOException, UserError {
    Process command =
        new ProcessBuilder(
                "bash",
                "-c",
                SCRIPT + mount.arguments(),
                LocalCluster.launcher().toString(),
                mount.machine().toString(),
                mount.directory().toString())
            .redirectErrorStream(true)
            .start();
    command.getOutputStream().close();
    try (BufferedReader output = command.inputReader(StandardCharsets.UTF_8)) {
      return output.lines().reduce("", (earlier, later) -> later).replaceFirst("^lockstep: ", "");
    }
  }
}
