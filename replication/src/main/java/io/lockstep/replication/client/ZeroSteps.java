package io.lockstep.replication.client;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;

/**
 * Splits a long range that fallocate(2) punches or zeroes, so that each request ends within the
 * time of a call. Holes are skipped. As on a local disk, a failure may leave a part done.
 * Immutable.
 */
final class ZeroSteps {
  static final long STEP_BYTES = 64 << 20;

  /** The file. */
  interface Target {
    /** See {@link FileContent#seek}. */
    long nextData(long offset) throws Outcome;

    void zero(Range step) throws Outcome;
  }

  private ZeroSteps() {}

  /** The last step ends where the range does, because it may extend the file. */
  static void run(Range range, Target target) throws Outcome {
    long at = range.offset();
    while (range.end() - at > STEP_BYTES) {
      long from = Math.min(nextData(target, at), range.end() - 1);
      at = Math.min(range.end(), from - from % STEP_BYTES + STEP_BYTES);
      target.zero(new Range(from, at));
    }
    if (at < range.end()) {
      target.zero(new Range(at, range.end()));
    }
  }

  private static long nextData(Target target, long offset) throws Outcome {
    try {
      return target.nextData(offset);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS) {
        throw e;
      }
      return Long.MAX_VALUE;
    }
  }
}
