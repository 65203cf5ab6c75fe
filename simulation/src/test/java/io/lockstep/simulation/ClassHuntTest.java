package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the seeds of the hunt that have classes of disks (P23). */
@Tag("soak")
class ClassHuntTest {
  private static final Seeds SEEDS = Seeds.with(Feature.CLASSES);

  @Test
  void replicasEndInTheirClass() {
    SEEDS.assertPass(Integer.getInteger("classes.seeds", 10));
  }

  @Test
  void replicaThatNeverMovesIntoItsClassIsFound() {
    SEEDS
        .showing("in their class")
        .assertFind(
            Patch.of("io.lockstep.metadata.placement.Balance", "!set.belongsOn(place)", "false"));
  }
}
