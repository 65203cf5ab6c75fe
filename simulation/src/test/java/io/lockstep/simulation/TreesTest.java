package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.behind.BehindRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs simulated clusters whose mounts write names behind (P18), and shows that the checkers notice
 * each rule that is left out. {@code -Dseeds=N} runs more seeds.
 */
class TreesTest {
  private static final int OPERATIONS = 100;
  private static final int SEEDS = Integer.getInteger("seeds", 1);
  private static final int SEEDS_MAX = 40;

  /** The problems of production, by seed and faults. Several mutants share a run. */
  private static final Map<List<Object>, List<String>> PRODUCTION = new HashMap<>();

  @Test
  @Tag("long")
  void nothingIsViolatedUnderFaults() {
    int changes = 0;
    int faults = 0;
    // A short seed may end before its faults begin.
    for (int seed = 1; seed <= SEEDS || (faults <= SEEDS && seed <= SEEDS_MAX); seed++) {
      Simulation simulation =
          new Simulation(seed, OPERATIONS, Variants.production(), Fault.usual()).withTrees();
      Simulation.Result result =
          (seed % 2 == 0 ? simulation.withSnapshots() : simulation).run(note -> {});
      assertThat(result.problems())
          .as("seed %d with %s:%n%s", seed, result.faults(), String.join("\n", result.story()))
          .isEmpty();
      changes += simulation.changesBehind();
      faults += result.faultsHappened();
    }
    System.out.println(changes + " changes were written behind, under " + faults + " faults");
    assertThat(changes).isGreaterThan(SEEDS * OPERATIONS / 2);
    assertThat(faults).isGreaterThan(SEEDS);
  }

  @Test
  @Tag("long")
  void requestThatOvertakesTheQueueIsCaught() {
    noticed(
        1,
        Set.of(),
        () ->
            Variants.production()
                .with(
                    new BehindRules() {
                      @Override
                      protected boolean requestsWait() {
                        return false;
                      }
                    }));
  }

  @Test
  @Tag("long")
  void usingAGrantAfterItsRecallIsCaught() {
    noticed(
        2,
        Set.of(Fault.DELAY, Fault.BREAKAGE),
        () ->
            Variants.production()
                .with(
                    new BehindRules() {
                      @Override
                      protected boolean takesRecalledGrant() {
                        return true;
                      }
                    }));
  }

  @Test
  @Tag("long")
  void givingBackBeforeTheChangesIsCaught() {
    noticed(1, Set.of(), () -> Tamper.sends("mount", TreesTest::givingBackFirst));
  }

  /** Moves what a batch gives back in front of its changes. */
  private static Request givingBackFirst(Request request) {
    Request.Builder changed = request.toBuilder();
    if (request.hasApplyChanges()) {
      List<ApplyChanges.Change> changes =
          new ArrayList<>(request.getApplyChanges().getChangesList());
      changes.sort(Comparator.comparing(change -> !change.hasGiveBack()));
      changed.getApplyChangesBuilder().clearChanges().addAllChanges(changes);
    }
    return changed.build();
  }

  @Test
  @Tag("long")
  void answeringQueriesWithoutARecallIsCaught() {
    noticed(3, Set.of(), () -> Variants.production().withLog(Mutants::hidingDelegations));
  }

  @Test
  @Tag("long")
  void removingADirectoryThatIsNotHeldIsCaught() {
    noticed(
        5,
        Set.of(),
        () ->
            Variants.production()
                .with(
                    new BehindRules() {
                      @Override
                      protected boolean holdsWhatItRemoves() {
                        return false;
                      }
                    }));
  }

  /**
   * @param from the seed that noticed the mutant when it was last looked for
   */
  private static void noticed(int from, Set<Fault> faults, Supplier<Variants> mutant) {
    for (int seed = from; seed < from + SEEDS_MAX; seed++) {
      List<String> problems = problems(seed, faults, mutant.get());
      if (!problems.isEmpty()) {
        System.out.println("noticed by seed " + seed + " under " + faults + ": " + problems.get(0));
        if (seed != from) {
          Seeds.tellOutdated("its mutant", from, seed);
        }
        if (Seeds.CONTROLS) {
          int found = seed;
          assertThat(
                  PRODUCTION.computeIfAbsent(
                      List.of(seed, faults), run -> problems(found, faults, Variants.production())))
              .as("production, seed %d", seed)
              .isEmpty();
        }
        return;
      }
    }
    throw new AssertionError("the mutant survives " + SEEDS_MAX + " seeds under " + faults);
  }

  private static List<String> problems(int seed, Set<Fault> faults, Variants variants) {
    return new Simulation(seed, OPERATIONS, variants, Set.of(), faults)
        .withTrees()
        .endingEarly()
        .run(note -> {})
        .problems();
  }
}
