package io.lockstep.tools.health;

import io.lockstep.wire.message.DiskMedium;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the kernel says of the device below a directory. Reading that touches no disk. Immutable.
 */
public record BlockDevice(@Nullable Path statistics) {
  /** Btrfs, ZFS and network filesystems name no device. */
  static final BlockDevice UNKNOWN = new BlockDevice(null);

  private static final int READS_FIELD = 0;
  private static final int READ_SECTORS_FIELD = 2;
  private static final int WRITES_FIELD = 4;
  private static final int WRITTEN_SECTORS_FIELD = 6;
  private static final int SECTOR_BYTES = 512;

  /** The reads and writes that a disk has completed. */
  record Work(long requests, long bytes) {}

  static BlockDevice of(Path directory) {
    try {
      long device = (long) Files.getAttribute(directory, "unix:dev");
      long major = (device >> 8) & 0xfff;
      long minor = (device & 0xff) | ((device >> 12) & 0xfff00);
      Path statistics = Path.of("/sys/dev/block", major + ":" + minor, "stat");
      return Files.exists(statistics) ? new BlockDevice(statistics) : UNKNOWN;
    } catch (IOException _) {
      return UNKNOWN;
    }
  }

  /** The same for a directory that may have yet to be made. */
  public static BlockDevice below(Path directory) {
    Path existing = directory.toAbsolutePath();
    while (Files.notExists(existing)) {
      existing = existing.getParent();
    }
    return of(existing);
  }

  public DiskMedium medium() {
    if (statistics == null) {
      return DiskMedium.UNKNOWN_MEDIUM;
    }
    // A partition has no queue of its own.
    String queue = Files.exists(statistics.resolveSibling("partition")) ? "../queue" : "queue";
    try {
      return Files.readString(statistics.resolveSibling(queue + "/rotational")).trim().equals("1")
          ? DiskMedium.ROTATIONAL
          : DiskMedium.NOT_ROTATIONAL;
    } catch (IOException _) {
      return DiskMedium.UNKNOWN_MEDIUM;
    }
  }

  /** How many writes the device has completed, for any process; 0 = unknown. */
  long writes() {
    return fields().map(all -> all[WRITES_FIELD]).orElse(0L);
  }

  Optional<Work> work() {
    return fields()
        .map(all ->
            new Work(
                all[READS_FIELD] + all[WRITES_FIELD],
                (all[READ_SECTORS_FIELD] + all[WRITTEN_SECTORS_FIELD]) * SECTOR_BYTES));
  }

  private Optional<long[]> fields() {
    try {
      return statistics == null
          ? Optional.empty()
          : Optional.of(
              Stream.of(Files.readString(statistics).trim().split(" +", -1))
                  .mapToLong(Long::parseLong)
                  .toArray());
    } catch (IOException _) {
      return Optional.empty();
    }
  }
}
