package io.lockstep.tools.mounts;

import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Looks for Lockstep's own files below a mount point, which a mount would hide. */
public final class HiddenState {
  private HiddenState() {}

  /** A server stops when its directory is hidden, and the new mount may then wait for it. */
  public static void check(Path mountPoint, Consumer<String> warn) throws IOException, UserError {
    for (ClusterDirectory cluster : ClusterDirectory.started()) {
      for (Path needed : inUse(cluster)) {
        if (isBelow(needed, mountPoint)) {
          throw UserError.failed(
              "a mount on %s would hide %s from the servers that run there; choose another mount point",
              mountPoint, needed);
        }
      }
    }
    Path state = ClusterDirectory.state();
    if (isBelow(state, mountPoint)) {
      warn.accept(
          "the mount keeps its log and records in %s, which it covers; set HOME to a directory outside %s"
              .formatted(state, mountPoint));
    }
  }

  private static List<Path> inUse(ClusterDirectory cluster) throws IOException {
    List<Path> used = new ArrayList<>();
    for (String role : cluster.records().processes().keySet()) {
      boolean serves =
          role.startsWith(ClusterDirectory.MASTER) || role.startsWith(ClusterDirectory.STORAGE);
      if (serves && cluster.records().live(role).isPresent()) {
        used.add(cluster.data(role));
      }
    }
    return used;
  }

  /** Compares only the names, because a look at a server's disk may hang. */
  private static boolean isBelow(Path path, Path mountPoint) {
    return path.toAbsolutePath().normalize().startsWith(mountPoint);
  }
}
