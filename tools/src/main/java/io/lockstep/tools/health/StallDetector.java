package io.lockstep.tools.health;

import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Tells work that has stopped from work that is slow. It counts looks, not time, so a pause of the
 * whole process counts as one look. Confined to its watch.
 */
final class StallDetector {
  static final long LOOK_NS = TimeUnit.SECONDS.toNanos(1);

  /** Longer than the 30 s after which Linux resets a disk and tries again. */
  static final int LOOKS_MAX = 40;

  private List<?> last = List.of();
  private int looks;

  /**
   * Returns whether the work has stopped.
   *
   * @param signs values of which any progress changes one
   */
  boolean onLook(List<?> signs) {
    looks = signs.equals(last) ? Math.min(looks + 1, LOOKS_MAX) : 0;
    last = signs;
    return looks == LOOKS_MAX;
  }
}
