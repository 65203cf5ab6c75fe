package io.lockstep.repro;

import java.lang.management.ManagementFactory;
import java.lang.management.OperatingSystemMXBean;
import java.util.concurrent.TimeUnit;

/**
 * Tells a slow machine from a hang. A step that ends late makes a reproduction inconclusive. Only
 * one that does not end is a violation. Immutable.
 */
final class Slowness {
  /** Twice the time after which a mount fails an operation. */
  static final long HANG_MS = 60_000;

  static final long HANG_NS = TimeUnit.MILLISECONDS.toNanos(HANG_MS);

  private Slowness() {}

  /** Describes a step that was late; empty if it was not. */
  static String of(String what, long ms, long allowedMs) {
    if (ms <= allowedMs) {
      return "";
    }
    OperatingSystemMXBean machine = ManagementFactory.getOperatingSystemMXBean();
    return "%s took %d ms, expected %d at most; the load is %d on %d processors"
        .formatted(
            what,
            ms,
            allowedMs,
            Math.round(machine.getSystemLoadAverage()),
            machine.getAvailableProcessors());
  }

  /** Whether a thread gets less than half of a processor. */
  static boolean isOverloaded() {
    OperatingSystemMXBean machine = ManagementFactory.getOperatingSystemMXBean();
    return machine.getSystemLoadAverage() > 2 * machine.getAvailableProcessors();
  }

  static String verdict(String slow) {
    return "INCONCLUSIVE: nothing hung, but " + slow;
  }
}
