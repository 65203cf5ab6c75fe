package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.faults.Fault;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Shows that the hunt notices a call that fails where it should wait (I10). */
@Tag("soak")
class HardMountHuntTest {
  @Test
  void callThatKeepsItsDeadlineIsFound() {
    Seeds.with(Feature.SHORT_DEADLINES)
        .and(recipe -> recipe.faults().contains(Fault.STORM))
        .from(1)
        .showing("instead of waiting")
        .assertFind(Patch.of("io.lockstep.fs.calls.OperationWaits", "return ENDLESS_NS;", ""));
  }
}
