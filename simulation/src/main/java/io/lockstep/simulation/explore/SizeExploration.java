package io.lockstep.simulation.explore;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongConsumer;

/**
 * The result of one search about sizes, for tables and JSON. Immutable.
 *
 * @param whole whether every state was visited
 * @param found a shortest trace within the bounds to each kind of violation
 */
record SizeExploration(
    String variant,
    SizeBounds bounds,
    long states,
    long transitions,
    int depth,
    boolean whole,
    List<Explorer.Found> found,
    String verdict) {
  /** What fits into the launcher's heap. */
  private static final int STATES_MAX = 2_000_000;

  /** Searches within each of the bounds, until one search has found a violation. */
  static List<SizeExploration> of(
      SizeVariant variant, List<SizeBounds> searches, LongConsumer progress) {
    List<SizeExploration> all = new ArrayList<>();
    for (SizeBounds bounds : searches) {
      SizeWorld first = new SizeWorld(variant.rules(), bounds);
      Explorer.Result result =
          new Explorer<>(first, STATES_MAX, STATES_MAX, progress)
              .exploreUntil(SizeScene.WRONG_CONTENT);
      all.add(
          new SizeExploration(
              variant.toString(),
              bounds,
              result.states(),
              result.transitions(),
              result.depth(),
              result.whole(),
              result.found(),
              Exploration.verdict(result)));
      if (!result.found().isEmpty()) {
        break;
      }
    }
    return all;
  }

  /** Whether every state was visited and none violates a rule. */
  public boolean isGood() {
    return whole && found.isEmpty();
  }
}
