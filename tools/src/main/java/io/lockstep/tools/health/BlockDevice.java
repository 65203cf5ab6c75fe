package io.lockstep.tools.health;

import io.lockstep.wire.message.DiskMedium;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * What the kernel says of the device below a directory. Reading that touches no disk. Immutable.
 */
public record BlockDevice(@Nullable Path statistics) {
  /** Btrfs, ZFS and network filesystems name no device. */
  static final BlockDevice UNKNOWN = new BlockDevice(null);

  private static final int WRITES_FIELD = 4;

  static BlockDevice of(Path directory) {
    try {
      long device = (long) Files.getAttribute(directory, "unix:dev");
      long major = (device >> 8) & 0xfff;
      long minor = (device & 0xff) | ((device >> 12) & 0xfff00);
      Path statistics = Path.of("/sys/dev/block", major + ":" + minor, "stat");
      return Files.exists(statistics) ? new BlockDevice(statistics) : UNKNOWN;
    } catch (IOException e) {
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
    } catch (IOException e) {
      return DiskMedium.UNKNOWN_MEDIUM;
    }
  }

  /** How many writes the device has completed, for any process; 0 = unknown. */
  long writes() {
    try {
      return statistics == null
          ? 0
          : Long.parseLong(Files.readString(statistics).trim().split(" +", -1)[WRITES_FIELD]);
    } catch (IOException e) {
      return 0;
    }
  }
}
