package io.lockstep.wire.master;

import io.lockstep.core.Check;
import java.util.Random;

/**
 * Computes the pauses between tries. They are random and grow up to a limit (decorrelated jitter),
 * so that clients that failed together do not come back together. The limit starts at a quarter and
 * rises with the time spent, so that the last pause adds little to the wait for an election.
 * Confined to its caller.
 */
final class Backoff {
  /** The limit rises by this part of all pauses so far. */
  private static final int PART = 32;

  private final Random random;
  private final long baseNs;
  private final long maxNs;
  private long lastNs;
  private long spentNs;

  Backoff(Random random, long baseNs, long maxNs) {
    Check.that(0 < baseNs && baseNs <= maxNs, "pauses from %d to %d ns", baseNs, maxNs);
    this.random = random;
    this.baseNs = baseNs;
    this.maxNs = maxNs;
    this.lastNs = baseNs;
  }

  long nextNs() {
    long rangeNs = Math.max(1, 3 * lastNs - baseNs);
    long limitNs = Math.min(maxNs, maxNs / 4 + spentNs / PART);
    lastNs = Math.min(limitNs, baseNs + (long) (random.nextDouble() * rangeNs));
    spentNs += lastNs;
    return lastNs;
  }

  void reset() {
    lastNs = baseNs;
    spentNs = 0;
  }
}
