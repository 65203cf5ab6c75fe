package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the seeds of the hunt that have classes of disks (P23). */
@Tag("soak")
class ClassHuntTest {
  private static void hunt(int seeds) {
    LongStream.iterate(Recipe.FIRST_CLASSES, seed -> seed + 1)
        .filter(Recipe::hasClasses)
        .mapToObj(Recipe::of)
        .limit(seeds)
        .forEach(ClassHuntTest::run);
  }

  private static void run(Recipe recipe) {
    Simulation simulation = recipe.simulation(Variants.production());
    assertThat(simulation.run(note -> {}).problems()).as("seed %d", recipe.seed()).isEmpty();
    System.out.println("seed " + recipe.seed() + ": " + simulation.moved() + " replicas moved");
  }

  @Test
  void replicasEndInTheirClass() {
    hunt(Integer.getInteger("classes.seeds", 10));
  }

  @Test
  void replicaThatNeverMovesIntoItsClassIsFound() {
    Patch stays =
        Patch.of("io.lockstep.metadata.placement.Balance", "!set.belongsOn(place)", "false");
    assertThat(stays.assertCaughtBy(() -> hunt(10))).contains("in their class");
  }
}
