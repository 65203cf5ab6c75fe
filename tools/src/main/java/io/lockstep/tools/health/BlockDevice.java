package io.lockstep.tools.health;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * The kernel's counters of the device below a directory. Reading them touches no disk. Immutable.
 */
record BlockDevice(@Nullable Path statistics) {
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
