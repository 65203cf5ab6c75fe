package io.lockstep.storage.server.disk;

import io.lockstep.wire.message.DiskMedium;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The configuration of a storage daemon. Immutable.
 *
 * @param directory the data directory
 * @param masters addresses of the masters, host:port
 * @param cluster the expected cluster; 0 = that of the data directory or of the first master that
 *     answers
 * @param daemon the expected id of the daemon; null = that of the data directory
 * @param name shown to people; empty = the beginning of the daemon's id
 * @param machine for placement; may be empty
 * @param version of the software, shown to people
 * @param reserveBytes free space that is kept on the disk: below it, writes fail with NO_SPACE
 * @param openFilesMax limit of object files that are kept open, besides those that await a sync
 * @param heartbeatNs time between heartbeats
 * @param callTimeoutNs limit for a call to a master or member
 * @param verifyNs time between runs of the background verify
 * @param upkeep scrub and quarantine
 * @param zone the failure domain, for placement; may be empty
 * @param diskClass for placement; may be empty
 * @param medium shown to people
 */
public record StorageDaemonOptions(
    Path directory,
    List<String> masters,
    long cluster,
    @Nullable UUID daemon,
    String name,
    String machine,
    String version,
    long reserveBytes,
    int openFilesMax,
    long heartbeatNs,
    long callTimeoutNs,
    long verifyNs,
    DiskMaintenance upkeep,
    String zone,
    String diskClass,
    DiskMedium medium) {
  public static final long VERIFY_NS = TimeUnit.SECONDS.toNanos(30);

  public StorageDaemonOptions {
    masters = List.copyOf(masters);
    if (masters.isEmpty()) {
      throw new IllegalArgumentException("a storage daemon needs the address of a master");
    }
  }

  /** In no class. */
  public StorageDaemonOptions(
      Path directory,
      List<String> masters,
      long cluster,
      @Nullable UUID daemon,
      String name,
      String machine,
      String version,
      long reserveBytes,
      int openFilesMax,
      long heartbeatNs,
      long callTimeoutNs,
      long verifyNs,
      DiskMaintenance upkeep,
      String zone) {
    this(
        directory,
        masters,
        cluster,
        daemon,
        name,
        machine,
        version,
        reserveBytes,
        openFilesMax,
        heartbeatNs,
        callTimeoutNs,
        verifyNs,
        upkeep,
        zone,
        "",
        DiskMedium.UNKNOWN_MEDIUM);
  }

  /** In no zone. */
  public StorageDaemonOptions(
      Path directory,
      List<String> masters,
      long cluster,
      @Nullable UUID daemon,
      String name,
      String machine,
      String version,
      long reserveBytes,
      int openFilesMax,
      long heartbeatNs,
      long callTimeoutNs,
      long verifyNs,
      DiskMaintenance upkeep) {
    this(
        directory,
        masters,
        cluster,
        daemon,
        name,
        machine,
        version,
        reserveBytes,
        openFilesMax,
        heartbeatNs,
        callTimeoutNs,
        verifyNs,
        upkeep,
        "");
  }

  /** With default values for everything else. */
  public static StorageDaemonOptions of(Path directory, List<String> masters) {
    return new StorageDaemonOptions(
        directory,
        masters,
        0,
        null,
        "",
        "",
        "",
        64L << 20,
        512,
        TimeUnit.SECONDS.toNanos(1),
        TimeUnit.SECONDS.toNanos(4),
        VERIFY_NS,
        DiskMaintenance.DEFAULT);
  }
}
