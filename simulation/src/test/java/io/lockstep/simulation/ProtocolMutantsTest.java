package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.simulation.Mutants.ByTest;
import io.lockstep.simulation.Mutants.Mutant;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import java.io.IOException;
import java.io.Serializable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that each rule of the protocol has a mutant that is noticed. Most are noticed by the
 * simulator, and the test prints how many seeds that took. For the others, the list names the test
 * that notices them.
 */
@Tag("long")
class ProtocolMutantsTest {
  private static final int SEEDS_MAX = 40;
  private static final int OPERATIONS = 400;

  /** Enough for a mutant that the very first seed notices, or that any blackout may show. */
  private static final int FEW_OPERATIONS = 100;

  private record Run(int seed, int operations, Set<Fault> faults) implements Serializable {}

  /** Several mutants share a run of production. */
  private final Map<Run, Boolean> productionPasses = new HashMap<>();

  @Test
  void everyMutantIsNoticed() {
    List<String> survivors = new ArrayList<>();
    for (Mutant mutant : Mutants.ALL) {
      int seeds = seedsUntilNoticed(mutant);
      System.out.printf(
          Locale.ROOT,
          "%s, %s: %s%n",
          mutant.rule(),
          mutant.change(),
          seeds == 0 ? "SURVIVES" : "noticed by seed " + seeds);
      if (seeds == 0) {
        survivors.add(mutant.rule() + ", " + mutant.change());
      }
    }
    assertThat(survivors).isEmpty();
  }

  /**
   * Returns how many seeds it took until the mutant was noticed. With {@link Seeds#CONTROLS}, a
   * seed counts only if production passes it under the same faults. A mark that is left at the end
   * is no proof, because production leaves one now and then, too.
   */
  private int seedsUntilNoticed(Mutant mutant) {
    for (int seed = mutant.from(); seed < mutant.from() + SEEDS_MAX; seed++) {
      boolean few = seed == 1 || mutant.faults().contains(Fault.BLACKOUT);
      Run run = new Run(seed, few ? FEW_OPERATIONS : OPERATIONS, mutant.faults());
      List<String> found =
          mutant.patch() == null
              ? problems(run, mutant.variants().get())
              : mutant.patch().call(() -> problems(run, Variants.production()));
      boolean noticed = found.stream().anyMatch(problem -> !problem.startsWith("mark left"));
      if (noticed && (!Seeds.CONTROLS || passesWithoutMutant(run))) {
        if (seed != mutant.from()) {
          Seeds.tellOutdated(mutant.change(), mutant.from(), seed);
        }
        return seed;
      }
    }
    return 0;
  }

  private boolean passesWithoutMutant(Run run) {
    return productionPasses.computeIfAbsent(
        run, _ -> problems(run, Variants.production()).isEmpty());
  }

  private static List<String> problems(Run run, Variants variants) {
    return new Simulation(run.seed(), run.operations(), variants, Set.of(), run.faults())
        .endingEarly()
        .run(note -> {})
        .problems();
  }

  @Test
  void everyRuleHasAMutant() {
    Set<String> rules = new TreeSet<>();
    Mutants.ALL.forEach(mutant -> rules.add(mutant.rule()));
    Mutants.BY_TEST.forEach(mutant -> rules.add(mutant.rule()));
    for (int rule = 1; rule <= 16; rule++) {
      assertThat(rules).contains("P" + rule);
    }
    assertThat(rules).contains("I1", "I2", "I3", "I4", "I5", "I6", "I7", "I8", "I9", "I12", "P18");
  }

  @Test
  void theTestsThatNoticeTheOthersExist() throws IOException {
    for (ByTest mutant : Mutants.BY_TEST) {
      Path source = Path.of("..").resolve(mutant.source());
      assertThat(source).isRegularFile();
      assertThat(Files.readString(source)).contains("void " + mutant.method() + "(");
    }
  }
}
