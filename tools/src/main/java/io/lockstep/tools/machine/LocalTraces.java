package io.lockstep.tools.machine;

import io.lockstep.core.DurableFiles;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.cluster.ClusterIdFile;
import io.lockstep.tools.config.SigningKeyFile;
import io.lockstep.tools.disks.StoredDaemon;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;

/**
 * Removes what makes this machine part of a cluster. It is the only class that deletes the
 * directory of a storage daemon, and it does so only for the daemons that its caller names by id.
 * Immutable.
 */
record LocalTraces(ClusterDirectory directory, Consumer<String> progress) {
  /** Removes the certificate and the settings, and keeps all data. */
  void removeSettings() throws IOException {
    remove(Set.of(), /* withMaster= */ false);
  }

  /**
   * The processes must have ended.
   *
   * @param emptied the storage daemons that the cluster has drained or given up
   * @param withMaster whether the cluster no longer needs this machine's master
   */
  void remove(Set<UUID> emptied, boolean withMaster) throws IOException {
    List<Path> deleted = new ArrayList<>();
    for (String role : directory.roles()) {
      Path data = directory.data(role);
      boolean needless =
          role.equals(ClusterDirectory.MASTER)
              ? withMaster
              : StoredDaemon.in(data).filter(daemon -> emptied.contains(daemon.id())).isPresent();
      if (needless || LocalDisks.isEmptyDirectory(data)) {
        deleted.add(data);
      } else if (Files.exists(data)) {
        Path kept = directory.disks().isNamed(role) ? data : putAside(data);
        progress.accept(kept + " is no longer used, and was not deleted");
      }
    }
    Enrolment.end(directory);
    Files.deleteIfExists(SigningKeyFile.beside(directory.secretFile()).path());
    Files.deleteIfExists(directory.secretFile());
    Files.deleteIfExists(directory.joiningFile());
    Files.deleteIfExists(directory.foundingFile());
    Files.deleteIfExists(directory.machineFile());
    Files.deleteIfExists(directory.mastersFile());
    Files.deleteIfExists(directory.wantedMastersFile());
    Files.deleteIfExists(new ClusterIdFile(directory).file());
    Files.deleteIfExists(directory.disks().file());
    Files.deleteIfExists(directory.disks().classes().file());
    for (Path each : deleted) {
      DurableFiles.deleteTree(each);
    }
  }

  /** The next init or join would otherwise start a process on it. */
  static Path putAside(Path data) throws IOException {
    Path aside = data.resolveSibling(data.getFileName() + ".left-" + System.currentTimeMillis());
    DurableFiles.move(data, aside);
    return aside;
  }
}
