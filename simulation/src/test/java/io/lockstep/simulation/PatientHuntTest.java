package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import org.junit.jupiter.api.Test;

/** Shows that the hunt notices a call that fails where it should wait (I10). */
class PatientHuntTest {
  private static final long FIRST_SEED = 4_000_004;

  @Test
  void callThatKeepsItsDeadlineIsFound() {
    Patch.of("io.lockstep.fs.calls.OperationWaits", "return ENDLESS_NS;", "")
        .assertCaughtBy(
            () -> {
              for (long seed = FIRST_SEED; seed < FIRST_SEED + 100; seed += 2) {
                Recipe recipe = Recipe.of(seed);
                if (recipe.isPatient()) {
                  System.out.println("a kept deadline: seed " + seed);
                  assertThat(recipe.simulation(Variants.production()).run(note -> {}).problems())
                      .noneMatch(problem -> problem.contains("instead of waiting"));
                }
              }
            });
  }
}
