package io.lockstep.storage.server.disk;

import java.util.concurrent.TimeUnit;

/**
 * What a storage daemon does for its disk in the background. Immutable.
 *
 * @param scrubEveryNs time between two scrubs of a replica; 0 = only by hand
 * @param scrubBytesPerSecond limit for a scrub that nobody waits for
 * @param quarantineNs how long things that were put aside are kept
 */
public record DiskMaintenance(long scrubEveryNs, long scrubBytesPerSecond, long quarantineNs) {
  public static final int SCRUB_DAYS = 7;
  public static final int SCRUB_MIB = 32;
  public static final int QUARANTINE_DAYS = 30;

  public static final DiskMaintenance DEFAULT = of(SCRUB_DAYS, SCRUB_MIB, QUARANTINE_DAYS);

  /** No scrub but by hand. */
  public static final DiskMaintenance NONE = of(0, SCRUB_MIB, QUARANTINE_DAYS);

  public static DiskMaintenance of(int scrubDays, int scrubMib, int quarantineDays) {
    return new DiskMaintenance(
        TimeUnit.DAYS.toNanos(scrubDays),
        (long) scrubMib << 20,
        TimeUnit.DAYS.toNanos(quarantineDays));
  }
}
