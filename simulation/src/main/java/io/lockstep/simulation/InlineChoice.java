package io.lockstep.simulation;

import io.lockstep.simulation.cluster.Variants;
import io.lockstep.storage.store.InlineLimits;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;

/** Chooses the limits of inline objects (P35) for a seed. Immutable. */
final class InlineChoice {
  /** From this seed on, seven in eight have inline objects. */
  static final long FIRST_SEED = 1_798_822_000_000L;

  private InlineChoice() {}

  /** One run of a daemon in three has limits of its own, so members differ in what is a row. */
  static void apply(long seed, Variants variants) {
    SplittableRandom random = new SplittableRandom(seed - FIRST_SEED);
    if (seed >= FIRST_SEED && random.nextInt(8) > 0) {
      InlineLimits usual = any(random);
      variants.withInline(() -> random.nextInt(3) == 0 ? any(random) : usual);
    }
  }

  private static InlineLimits any(SplittableRandom random) {
    if (random.nextInt(4) == 0) {
      return InlineLimits.PRODUCTION;
    }
    // A life ends at the next call, in a pause, at the post-op, at a deletion, or after the drills.
    long aboutNs =
        TimeUnit.MILLISECONDS.toNanos(pick(random, 3, 100, 1000, 4000, 600_000, 600_000));
    return new InlineLimits(
        pick(random, 300, 4096, 16 << 10, 16 << 10),
        pick(random, 16 << 10, 32 << 20, 32 << 20),
        pick(random, 1, 8, 100),
        aboutNs / 2 + random.nextLong(aboutNs));
  }

  private static int pick(SplittableRandom random, int... all) {
    return all[random.nextInt(all.length)];
  }
}
