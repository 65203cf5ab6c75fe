package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.fs.handover.ShortcutNotes;
import io.lockstep.simulation.faults.Fault;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The seeds of the hunt that watch all caches while mounts change their processes (P17). */
class HandoverHuntTest {
  private static final Seeds SEEDS = Seeds.with(Feature.HANDOVERS);
  private static final Seeds ALONE =
      SEEDS.and(recipe -> recipe.faults().equals(Set.of(Fault.SLOW_LINKS)));

  @Test
  @Tag("soak")
  void seedsPass() {
    SEEDS.from(Long.getLong("seed", 1)).assertPass(Integer.getInteger("handover.seeds", 1));
  }

  @Test
  @Tag("soak")
  void watcherSeesASuccessorThatDoesNotWait() {
    ALONE
        .from(877)
        .showing("from the kernel")
        .assertFind(
            Patch.of(ShortcutNotes.class, "while (cacheTimeoutsLeftNs() > 0)", "if (false)"));
  }

  @Test
  @Tag("long")
  void watcherSeesAMountThatGoesOnWithoutItsChanges() {
    ALONE
        .and(recipe -> !recipe.has(Feature.NAMES_SYNC))
        .from(12377)
        .showing("wrong ")
        .assertFind(Patch.of(ShortcutNotes.class, "held.get() != 0", "false"));
  }
}
