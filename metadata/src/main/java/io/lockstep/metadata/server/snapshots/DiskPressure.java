package io.lockstep.metadata.server.snapshots;

import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Finds the disks that stay nearly full. Space returns in the background, so a disk counts only if
 * it was nearly full at the look before, too, and has gained no room since. Confined to its caller.
 */
final class DiskPressure {
  private static final double FULL_SHARE = 0.9;

  /** Logs and databases on a disk shrink by this much without any deletion. */
  private static final long NOISE_BYTES = 1 << 20;

  /**
   * @param freeBytes what clients may fill
   */
  record Fill(long usedBytes, long freeBytes) {
    boolean isNearlyFull() {
      return usedBytes > FULL_SHARE * (usedBytes + freeBytes);
    }
  }

  private Map<UUID, Fill> before = Map.of();

  /**
   * @param now the disks whose daemons are alive
   */
  Set<UUID> onLook(Map<UUID, Fill> now) {
    Set<UUID> pressed = new HashSet<>();
    now.forEach((daemon, fill) -> {
      Fill former = before.get(daemon);
      // Not the free bytes: they stay at 0 until the reserve of the disk is back.
      if (former != null
          && former.isNearlyFull()
          && fill.isNearlyFull()
          && former.usedBytes() - fill.usedBytes() <= NOISE_BYTES) {
        pressed.add(daemon);
      }
    });
    before = Map.copyOf(now);
    return pressed;
  }
}
