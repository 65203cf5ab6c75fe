package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.metadata.catalogue.PlacementRules;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests repairs and moves under load and faults (P23). */
class MovesTest {
  private static Simulation simulation(long seed, PlacementRules rules, Set<Fault> faults) {
    return new Simulation(seed, 400, Variants.production().withMoves(rules), faults);
  }

  private static void assertSurvives(int seeds) {
    int moved = 0;
    for (long seed = 1; seed <= seeds; seed++) {
      Simulation simulation =
          simulation(seed, PlacementRules.PRODUCTION, Fault.usual()).withSnapshots();
      assertThat(simulation.run(note -> {}).problems()).as("seed %d", seed).isEmpty();
      moved += simulation.moved();
    }
    assertThat(moved).isGreaterThan(seeds);
  }

  @Test
  void repairsAndMovesSurviveFaults() {
    assertSurvives(1);
  }

  @Test
  @Tag("soak")
  void repairsAndMovesSurviveManyFaults() {
    assertSurvives(40);
  }

  @Test
  void leavingTooFewCopiesIsCaught() {
    PlacementRules hasty =
        new PlacementRules() {
          @Override
          protected boolean mayLeave(List<Member> staying, int replicas) {
            return staying.size() >= replicas - 1;
          }
        };
    assertThat(simulation(1, hasty, Set.of()).run(note -> {}).problems())
        .anyMatch(problem -> problem.contains("P23"));
  }
}
