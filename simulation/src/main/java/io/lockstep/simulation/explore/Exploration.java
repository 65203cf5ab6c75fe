package io.lockstep.simulation.explore;

import io.lockstep.replication.eagerlock.EagerLockVariant;
import java.util.List;
import java.util.Locale;
import java.util.function.LongConsumer;

/**
 * The result of exploring one eager lock, for tables and JSON. Immutable.
 *
 * @param bounds the number of events of each kind
 * @param whole whether every state was visited
 * @param found the shortest trace to each kind of violation
 */
public record Exploration(
    String variant,
    EagerLockBounds bounds,
    long states,
    long transitions,
    int depth,
    boolean whole,
    List<Explorer.Found> found,
    String verdict) {
  /** The limit of states. Without a violation, even the largest bounds need far fewer. */
  private static final int STATES_MAX = 1_000_000;

  /** The limit once a violation was found: enough to find every kind of violation. */
  private static final int ENOUGH = 60_000;

  public Exploration {
    found = List.copyOf(found);
  }

  public static Exploration of(
      EagerLockVariant variant, EagerLockBounds bounds, LongConsumer progress) {
    EagerLockWorld.Machine machine =
        new EagerLockWorld.Machine(variant.rules(), variant.isHistoric(), variant::wake);
    return of(variant.toString(), machine, bounds, progress);
  }

  static Exploration of(
      String name, EagerLockWorld.Machine machine, EagerLockBounds bounds, LongConsumer progress) {
    Explorer.Result result =
        new Explorer<>(new EagerLockWorld(machine, bounds), STATES_MAX, ENOUGH, progress).explore();
    return new Exploration(
        name,
        bounds,
        result.states(),
        result.transitions(),
        result.depth(),
        result.whole(),
        result.found(),
        verdict(result));
  }

  static String verdict(Explorer.Result result) {
    if (!result.found().isEmpty()) {
      return "VIOLATED: "
          + String.join(", ", result.found().stream().map(Explorer.Found::kind).toList());
    }
    return result.whole()
        ? String.format(Locale.ROOT, "nothing violated in any of %d states", result.states())
        : "INCONCLUSIVE: not everything was visited";
  }

  /** Whether every state was visited and none violates a rule. */
  public boolean isGood() {
    return whole && found.isEmpty();
  }
}
