package io.lockstep.simulation.world;

import java.util.Collection;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;

/**
 * The chance of one seed. Each choice has a name, and depends only on that name and the seed. So a
 * new choice changes no other one, and asking twice gives the same answer. Immutable.
 */
public record Chance(long seed) {
  /**
   * Each stream skips this many numbers. That changes the order of events as a new message would,
   * and so exposes a test that passes only by the luck of its seed.
   */
  private static final int EXTRA_DRAWS = Integer.getInteger("simulation.draws", 0);

  /** The chance of a part, whose choices may have the same names as those of other parts. */
  public Chance of(String part) {
    return new Chance(generator(part).nextLong());
  }

  /** For a choice that is made again and again, such as the delay of each message. */
  public Random stream(String name) {
    Random stream = new Random(generator(name).nextLong());
    for (int draw = 0; draw < EXTRA_DRAWS; draw++) {
      stream.nextDouble();
    }
    return stream;
  }

  public boolean oneIn(String name, int count) {
    return generator(name).nextInt(count) == 0;
  }

  /** Both bounds are included. */
  public int between(String name, int least, int most) {
    return generator(name).nextInt(least, most + 1);
  }

  public <T> T pick(String name, List<T> all) {
    return all.get(generator(name).nextInt(all.size()));
  }

  /** Takes each constant in one of {@code count} seeds, whichever others are offered. */
  public <T extends Enum<T>> EnumSet<T> some(Collection<T> offered, int count) {
    EnumSet<T> some = EnumSet.copyOf(offered);
    some.removeIf(each -> !oneIn(each.name(), count));
    return some;
  }

  /** Unlike {@link Random}, this class gives neighbouring seeds unrelated first numbers. */
  private SplittableRandom generator(String name) {
    return new SplittableRandom(new SplittableRandom(seed).nextLong() + name.hashCode());
  }
}
