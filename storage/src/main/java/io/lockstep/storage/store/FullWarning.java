package io.lockstep.storage.store;

import io.lockstep.core.Limits;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;

/**
 * Keeps the last room of a disk for buffered writes, until all mounts have heard that it is nearly
 * full (P45). A change that would take that room sooner waits, and the disk counts as nearly full
 * from then on. Guarded by its volatile fields.
 */
final class FullWarning {
  /** A heartbeat to the master, and a renewal of each session. */
  private static final long SPREAD_NS = TimeUnit.SECONDS.toNanos(4);

  private static final long KEPT_BYTES = Limits.NEARLY_FULL_BYTES / 2;

  /** When the disk was last not nearly full. */
  private volatile OptionalLong roomyNs = OptionalLong.empty();

  /** When a change has last wanted the kept room. */
  private volatile OptionalLong wantedNs = OptionalLong.empty();

  /** The room that the daemon reports, if it has so much. */
  long reported(long availableBytes, long nowNs) {
    if (isRecent(wantedNs, nowNs)) {
      return Math.min(availableBytes, Limits.NEARLY_FULL_BYTES - 1);
    }
    if (availableBytes >= Limits.NEARLY_FULL_BYTES) {
      roomyNs = OptionalLong.of(nowNs);
    }
    return availableBytes;
  }

  /** Whether a change that is not buffered has to wait. One that does not fit fails instead. */
  boolean holdsBack(long wantedBytes, long availableBytes, long nowNs) {
    long leftBytes = availableBytes - wantedBytes;
    if (leftBytes < 0 || leftBytes >= KEPT_BYTES) {
      return false;
    }
    reported(availableBytes, nowNs);
    wantedNs = OptionalLong.of(nowNs);
    return isRecent(roomyNs, nowNs);
  }

  private static boolean isRecent(OptionalLong thenNs, long nowNs) {
    return thenNs.isPresent() && nowNs - thenNs.getAsLong() < SPREAD_NS;
  }
}
