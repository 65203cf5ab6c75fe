package io.lockstep.tools.disks;

import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.RevocationFile;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.UUID;

/**
 * The storage daemon whose data a directory has. Immutable.
 *
 * @param cluster 0 if the daemon has never reached a master
 */
public record StoredDaemon(long cluster, UUID id) {
  /** The name of the data directory on a disk that the user has named. */
  public static final String DIRECTORY = "lockstep";

  /** The place for the data on a disk that the user has named. */
  public static Path directoryOn(Path disk) {
    return disk.resolve(DIRECTORY);
  }

  /** Empty if the directory is no daemon's, or does not say whose it is. */
  public static Optional<StoredDaemon> in(Path data) {
    try {
      return Optional.of(
          new StoredDaemon(StorageDirectory.clusterOf(data), StorageDirectory.daemonOf(data)));
    } catch (IOException | Outcome _) {
      return Optional.empty();
    }
  }

  /** The certificates that the daemons of this cluster in these directories refuse (P56). */
  public static List<String> revoked(List<Path> directories, long cluster) {
    return directories.stream()
        .filter(data -> in(data).filter(daemon -> daemon.cluster == cluster).isPresent())
        .flatMap(data -> new RevocationFile(data).read().stream())
        .distinct()
        .toList();
  }

  /** Empty if the cluster does not know this daemon. */
  public Optional<DaemonRow> row(ClusterStatusReply status) {
    return status.getDaemonsList().stream()
        .filter(row -> Convert.uuid(row.getDaemon()).equals(id))
        .findAny();
  }

  /** Whether the cluster waits for this daemon. After a restore, it may not know its id. */
  public boolean isMissed(ClusterStatusReply status) {
    return cluster == status.getCluster()
        && row(status).map(row -> !row.getAlive()).orElseGet(() -> awaitsStrangers(status));
  }

  /** Whether a restored master waits for replicas that its backup has not told it of. */
  public static boolean awaitsStrangers(ClusterStatusReply status) {
    return status.getAwaitedDaemonsCount() > 0
        || status.getVolumesList().stream().anyMatch(volume -> volume.getMissingSets() > 0);
  }
}
