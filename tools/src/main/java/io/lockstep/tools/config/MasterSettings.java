package io.lockstep.tools.config;

import io.lockstep.metadata.raft.RaftOptions;
import io.lockstep.tools.UserError;
import io.lockstep.wire.HostPort;
import java.nio.file.Path;
import java.util.List;

/**
 * The settings of a master. Immutable.
 *
 * @param data the master's directory
 * @param host the host to listen on
 * @param address the host at which others reach it; empty = {@code host}
 * @param port the port to listen on; 0 = the port of the last run, else a free one
 * @param join masters of the cluster to join, if the directory is new; empty = a new cluster
 * @param mastersMax join only a cluster with fewer masters; 0 = always
 * @param name of this master, if the directory is new; empty = the name of the directory
 * @param logEntries after so many log entries, older ones are deleted
 * @param secretFile the file with the cluster's secret
 * @param metrics where to serve metrics, or null
 * @param readyFile written when the master is ready, or null
 * @param logFile the log, or null for stderr
 * @param dbCacheBytes the size of the cache of its database
 */
public record MasterSettings(
    Path data,
    String host,
    String address,
    int port,
    List<String> join,
    int mastersMax,
    String name,
    int logEntries,
    Path secretFile,
    HostPort metrics,
    Path readyFile,
    Path logFile,
    long dbCacheBytes) {

  public MasterSettings {
    join = List.copyOf(join);
    name = name.isEmpty() ? String.valueOf(data.getFileName()) : name;
  }

  public static MasterSettings from(Entries entries) throws UserError {
    MasterSettings settings =
        new MasterSettings(
            entries.requiredPath("data"),
            entries.host("host", "127.0.0.1"),
            entries.host("address", ""),
            entries.integer("port", 0, 0, 65_535),
            entries.optionalAddresses("join"),
            entries.integer("masters-max", 0, 0, Integer.MAX_VALUE),
            entries.text("name", "", StorageSettings.WORD, StorageSettings.WORD_EXPECTED),
            entries.integer("log-entries", RaftOptions.SNAPSHOT_ENTRIES, 1, Integer.MAX_VALUE),
            entries.requiredPath("secret-file"),
            entries.listenAddress("metrics"),
            entries.path("ready-file"),
            entries.path("log-file"),
            DatabaseCache.read(entries, DatabaseCache.MASTER_MIB));
    entries.refuseOthers();
    return settings;
  }
}
