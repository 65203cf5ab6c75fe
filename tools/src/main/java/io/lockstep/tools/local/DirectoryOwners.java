package io.lockstep.tools.local;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Shell;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.ClusterDirectory;
import io.lockstep.tools.disks.FoundBackup;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * The clusters to which the data directories of a quickstart belong. If the storage daemons hold
 * data that the master's directory does not know, nothing is started: a new master would show an
 * empty cluster over full disks. A storage daemon without data may join any master. Immutable.
 *
 * @param master the cluster of the master's directory; 0 = it has no data
 * @param storages the clusters of the storage directories that have data, by role
 */
public record DirectoryOwners(long master, Map<String, Long> storages) {
  public DirectoryOwners {
    storages = new TreeMap<>(storages);
  }

  public static DirectoryOwners of(ClusterDirectory directory) throws IOException, Outcome {
    // Read the master's directory last: a master stores its cluster id before any daemon learns it.
    Map<String, Long> storages = new TreeMap<>();
    for (String role : directory.storages()) {
      long cluster = clusterOfStorage(directory.data(role));
      if (cluster != 0) {
        storages.put(role, cluster);
      }
    }
    long master = 0;
    for (String role : directory.masters()) {
      // A master that lost its directory gets a copy from the others.
      master = master == 0 ? MasterDirectory.clusterOf(directory.data(role)) : master;
    }
    return new DirectoryOwners(master, storages);
  }

  /** The cluster of these directories; 0 if none has data. */
  long cluster() {
    return master != 0 ? master : storages.values().stream().findFirst().orElse(0L);
  }

  /** Whether a new start would be refused, because the master's directory is not the right one. */
  boolean isMasterLost() {
    return !foreign().isEmpty();
  }

  /** Fails if the directories do not belong to one cluster. */
  public void check(ClusterDirectory directory) throws UserError {
    String foreign = foreign();
    if (foreign.isEmpty()) {
      return;
    }
    String found =
        master == 0
            ? "has no data (lost, or never restored)"
            : String.format(Locale.ROOT, "belongs to cluster %016x", master);
    throw UserError.failed(
        "nothing was started: %s, but the master's directory %s %s; %srestore it from a backup:"
            + " lockstep %s; or use another --dir to begin with an empty cluster",
        foreign,
        directory.data(ClusterDirectory.MASTER),
        found,
        master == 0 ? "" : "move it away and ",
        restoreCommand(directory));
  }

  /** The words behind {@code lockstep} that make the master's directory anew. */
  static String restoreCommand(ClusterDirectory directory) {
    return "metadata restore "
        + FoundBackup.argument(directory.newestBackup())
        + " --data "
        + Shell.quote(directory.data(ClusterDirectory.MASTER));
  }

  /** The storage daemons with data of another cluster, in words; empty if there are none. */
  private String foreign() {
    List<String> words = new ArrayList<>();
    storages.forEach((role, cluster) -> {
      if (cluster != master) {
        words.add(String.format(Locale.ROOT, "%s holds data of cluster %016x", role, cluster));
      }
    });
    return String.join(", ", words);
  }

  /** 0 also if its identity is damaged: the daemon's own start tells that to {@code doctor}. */
  private static long clusterOfStorage(Path data) throws IOException, Outcome {
    try {
      return StorageDirectory.clusterOf(data);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CORRUPT) {
        throw e;
      }
      return 0;
    }
  }
}
