package io.lockstep.simulation;

import io.lockstep.storage.rows.InlineLimits;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Chooses the limits of inline objects (P35) for a seed. Immutable. */
final class InlineChoice {

  private InlineChoice() {}

  /** One run of a daemon in three has limits of its own, so members differ in what is a row. */
  static Supplier<InlineLimits> limits(Random random) {
    InlineLimits usual = any(random);
    return () -> random.nextInt(3) == 0 ? any(random) : usual;
  }

  private static InlineLimits any(Random random) {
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

  private static int pick(Random random, int... all) {
    return all[random.nextInt(all.length)];
  }
}
