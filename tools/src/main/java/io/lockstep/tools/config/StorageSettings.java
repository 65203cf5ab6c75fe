package io.lockstep.tools.config;

import io.lockstep.core.DiskClass;
import io.lockstep.storage.server.disk.DiskMaintenance;
import io.lockstep.tools.UserError;
import io.lockstep.wire.HostPort;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * The settings of a storage daemon. Immutable.
 *
 * @param data the daemon's directory: replicas, marks and its identity
 * @param host the host to listen on
 * @param address the host at which others reach it; empty = {@code host}
 * @param port the port to listen on; 0 = the port of the last run, else a free one
 * @param masters host:port of each master
 * @param secretFile the file with the cluster's secret
 * @param name shown in listings; empty = the name of the last run, else that of its directory
 * @param machine two replicas of a file are never on one machine; empty = the daemon counts as a
 *     machine of its own
 * @param upkeep scrub and quarantine
 * @param metrics where to serve metrics, or null
 * @param readyFile written when the daemon is ready, or null
 * @param logFile the log, or null for stderr
 * @param zone the replicas of a file are in different zones, if there are enough; empty = none
 * @param diskClass of its disk; empty = none
 * @param dbCacheBytes the size of the cache of its database
 */
public record StorageSettings(
    Path data,
    String host,
    String address,
    int port,
    List<String> masters,
    Path secretFile,
    String name,
    String machine,
    DiskMaintenance upkeep,
    HostPort metrics,
    Path readyFile,
    Path logFile,
    String zone,
    String diskClass,
    long dbCacheBytes) {
  private static final Quantity DAYS = Quantity.millis("0s", "3650d").withBareUnit("d");
  private static final Quantity MIB = Quantity.bytes("1MB", "1TiB").withBareUnit("MiB");

  static final Pattern WORD = Pattern.compile("[A-Za-z0-9._-]{0,64}");

  static final String WORD_EXPECTED = "up to 64 letters, digits, dots, dashes or underscores";

  public StorageSettings {
    masters = List.copyOf(masters);
  }

  public static StorageSettings from(Entries entries) throws UserError {
    StorageSettings settings =
        new StorageSettings(
            entries.requiredPath("data"),
            entries.host("host", "127.0.0.1"),
            entries.host("address", ""),
            entries.integer("port", 0, 0, 65_535),
            entries.addresses("masters"),
            entries.requiredPath("secret-file"),
            entries.text("name", "", WORD, WORD_EXPECTED),
            entries.text("machine", "", WORD, WORD_EXPECTED),
            upkeep(entries),
            entries.listenAddress("metrics"),
            entries.path("ready-file"),
            entries.path("log-file"),
            entries.text("zone", "", WORD, WORD_EXPECTED),
            DiskClass.of(entries.text("class", "none", DiskClass.WORD, DiskClass.EXPECTED)),
            DatabaseCache.read(entries, DatabaseCache.STORAGE_MIB));
    entries.refuseOthers();
    return settings;
  }

  private static DiskMaintenance upkeep(Entries entries) throws UserError {
    return new DiskMaintenance(
        TimeUnit.MILLISECONDS.toNanos(
            entries.quantity("scrub-days", DiskMaintenance.SCRUB_DAYS, DAYS)),
        entries.quantity("scrub-mib", DiskMaintenance.SCRUB_MIB, MIB),
        TimeUnit.MILLISECONDS.toNanos(
            entries.quantity("quarantine-days", DiskMaintenance.QUARANTINE_DAYS, DAYS)));
  }
}
