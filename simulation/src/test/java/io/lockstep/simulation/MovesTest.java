package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.metadata.sets.PlacementRules;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.faults.Fault;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests repairs and moves under load and faults (P23). */
class MovesTest {
  private static Simulation simulation(long seed, PlacementRules rules, Set<Fault> faults) {
    return new Simulation(seed, 400, Variants.production().withMoves(rules), faults);
  }

  /** In the gate, {@link HuntTest} has a seed with moves. */
  @Test
  @Tag("soak")
  void repairsAndMovesSurviveFaults() {
    int seeds = 40;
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
  @Tag("long")
  void leavingTooFewCopiesIsCaught() {
    PlacementRules hasty =
        new PlacementRules() {
          @Override
          protected boolean mayLeave(List<Member> staying, int replicas) {
            return staying.size() >= replicas - 1;
          }
        };
    // Tiny sets are copied at once, so a member has to be dead for the haste to show.
    OptionalLong caught =
        LongStream.rangeClosed(1, 5)
            .filter(seed ->
                simulation(seed, hasty, Set.of(Fault.STORAGE_KILL))
                    .run(note -> {})
                    .problems()
                    .stream()
                    .anyMatch(problem -> problem.contains("P23")))
            .findFirst();
    assertThat(caught).isPresent();
    System.out.println("caught by seed " + caught.getAsLong());
  }
}
