package io.lockstep.tools.health;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.List;

/** Judges a disk by its probes. Guarded by its own lock. */
final class DiskVerdict {
  /** A single error may pass, for example when a path to the disk is switched. */
  private static final int FAILURES_MAX = 3;

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final StallDetector standstill = new StallDetector();

  @GuardedBy("lock")
  private long probes;

  @GuardedBy("lock")
  private int failures;

  /** Returns whether the disk has failed. */
  boolean onProbe(boolean sound) {
    synchronized (lock) {
      probes++;
      failures = sound ? 0 : failures + 1;
      return failures >= FAILURES_MAX;
    }
  }

  /**
   * Returns whether the disk hangs. A probe may wait for long behind other writes.
   *
   * @param writes that the device has completed
   */
  boolean onLook(long writes) {
    synchronized (lock) {
      return standstill.onLook(List.of(probes, writes));
    }
  }
}
