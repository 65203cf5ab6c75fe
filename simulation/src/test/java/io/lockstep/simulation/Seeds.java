package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.lang.StackWalker.StackFrame;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PrimitiveIterator;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongFunction;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.LongStream;

/**
 * The seeds of the hunt that have some kind of recipe. A seed belongs to one build, so a test names
 * the kind that it needs. The first seed of a search is only a hint, which saves time while it
 * holds. Immutable.
 */
record Seeds(Predicate<Recipe> kind, long first, int triesMax, Pattern symptom) {
  /**
   * Whether production also runs the seed that has found a mutant. That takes longer than the find,
   * so only the soak does it. The gate has seeds of production for each workload and feature.
   */
  static final boolean CONTROLS = Boolean.getBoolean("search.controls");

  /** Many searches end at the same few seeds. */
  private static final Map<Long, Simulation.Result> PRODUCTION = new ConcurrentHashMap<>();

  static Seeds where(Predicate<Recipe> kind) {
    return new Seeds(kind, 1, 200, Pattern.compile(""));
  }

  static Seeds of(Workload workload) {
    return where(recipe -> recipe.workload() == workload);
  }

  static Seeds with(Feature... features) {
    return where(recipe -> recipe.features().containsAll(List.of(features)));
  }

  Seeds and(Predicate<Recipe> more) {
    return new Seeds(kind.and(more), first, triesMax, symptom);
  }

  Seeds from(long hint) {
    return new Seeds(kind, hint, triesMax, symptom);
  }

  Seeds atMost(int tries) {
    return new Seeds(kind, first, tries, symptom);
  }

  /** Only a problem that contains this pattern counts as a find. */
  Seeds showing(String pattern) {
    return new Seeds(kind, first, triesMax, Pattern.compile(pattern));
  }

  LongStream stream() {
    return LongStream.iterate(first, seed -> seed + 1)
        .filter(seed -> kind.test(Swarm.recipe(seed)))
        .limit(triesMax);
  }

  long firstSeed() {
    return stream().findFirst().orElseThrow();
  }

  void assertPass(int count) {
    atMost(count).stream().forEach(Seeds::assertPasses);
  }

  /** Runs seeds until one has reached the mark. Each must pass. */
  void assertReach(RareBranch mark) {
    long before = mark.count();
    for (PrimitiveIterator.OfLong seeds = stream().iterator(); mark.count() == before; ) {
      assertThat(seeds.hasNext()).as("a seed that reaches %s", mark).isTrue();
      assertOk(run(seeds.nextLong(), Variants.production()));
    }
  }

  void assertFind(Patch bug) {
    assertFind(bug, bug);
  }

  void assertFind(Object name, Patch bug) {
    assertThat(find(name, seed -> bug.call(() -> run(seed, Variants.production()).problems())))
        .as("%d seeds find %s", triesMax, name)
        .isTrue();
  }

  /** Whether a seed fails with the bug. With {@link #CONTROLS}, production must pass that seed. */
  boolean find(Object bug, LongFunction<List<String>> problemsWithBug) {
    PrimitiveIterator.OfLong seeds = stream().iterator();
    for (int tries = 1; seeds.hasNext(); tries++) {
      long seed = seeds.nextLong();
      Optional<String> found =
          problemsWithBug.apply(seed).stream().filter(symptom.asPredicate()).findFirst();
      if (found.isPresent()) {
        System.out.printf(
            "%s: seed %d, try %d: %.200s%n", bug, seed, tries, found.get().replace('\n', ' '));
        if (tries > 1) {
          tellOutdated(bug, first, seed);
        }
        if (CONTROLS) {
          assertPasses(seed);
        }
        return true;
      }
    }
    return false;
  }

  /** Prints the line by which a programmer finds all searches that have become slow. */
  static void tellOutdated(Object bug, long first, long found) {
    StackFrame test =
        StackWalker.getInstance()
            .walk(frames -> frames.filter(frame -> frame.getClassName().endsWith("Test")).toList())
            .getLast();
    System.out.printf(
        "outdated first seed: %s:%d, %s: replace %d by %d%n",
        test.getFileName(), test.getLineNumber(), bug, first, found);
  }

  /** Must not be called under a patch, because the result is kept. */
  static Simulation.Result assertPasses(long seed) {
    return assertOk(PRODUCTION.computeIfAbsent(seed, same -> run(seed, Variants.production())));
  }

  private static Simulation.Result assertOk(Simulation.Result result) {
    assertThat(result.problems()).as("simulate --replay %d", result.seed()).isEmpty();
    return result;
  }

  static Simulation.Result run(long seed, Variants variants) {
    return new Simulation(Swarm.recipe(seed), variants).endingEarly().run(note -> {});
  }
}
