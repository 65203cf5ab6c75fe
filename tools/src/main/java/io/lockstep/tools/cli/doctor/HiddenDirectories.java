package io.lockstep.tools.cli.doctor;

import io.lockstep.core.Shell;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.HiddenData;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Finds a machine's own directory, or one inside it, beneath a mount that came later. Only root
 * finds any. Immutable.
 */
public final class HiddenDirectories {
  private HiddenDirectories() {}

  /**
   * For a machine that seems to belong to no cluster.
   *
   * @param named the directory that the user has named, if any
   */
  public static List<Finding> ofMachine(Optional<Path> named) throws IOException {
    List<Finding> found = new ArrayList<>();
    for (ClusterDirectory each :
        named.isPresent() ? List.of(new ClusterDirectory(named.get())) : ClusterDirectory.noted()) {
      if (!each.hasJoined()) {
        look("this machine", each.top(), view -> new ClusterDirectory(view).hasJoined(), each)
            .ifPresent(found::add);
      }
    }
    return found;
  }

  /** For a master whose directory seems to be gone or empty. */
  static Optional<Finding> ofMaster(String name, ClusterDirectory machine) throws IOException {
    return look(name, machine.data(ClusterDirectory.MASTER), HiddenDirectories::isMaster, machine);
  }

  private static boolean isMaster(Path data) {
    try {
      return MasterDirectory.clusterOf(data) != 0;
    } catch (IOException _) {
      // Damaged files are no way back.
      return false;
    }
  }

  static Optional<Finding> look(
      String name, Path directory, Predicate<Path> isWanted, ClusterDirectory machine)
      throws IOException {
    List<String> mounts = HiddenData.mountsOver(directory, isWanted);
    if (mounts.isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            name,
            "has its data beneath a mount",
            "a disk was mounted after " + directory + " was made, and hides it; nothing is lost",
            mounts.stream()
                    .map(mount -> "umount " + Shell.quote(mount) + " && ")
                    .collect(Collectors.joining())
                + "lockstep cluster start --dir "
                + Shell.quote(machine.top())
                + "; before you mount that disk there again, stop this machine's processes, and copy the data onto it with cp -a"));
  }
}
