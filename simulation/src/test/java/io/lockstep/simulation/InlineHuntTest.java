package io.lockstep.simulation;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs seeds of the hunt that have inline objects (P35). */
@Tag("soak")
class InlineHuntTest {
  private static final Seeds SEEDS = Seeds.of(Workload.BURSTS).and(Recipe::hasShippedSettings);

  @ParameterizedTest
  @EnumSource(
      names = {"INLINE_WRITTEN_OUT_WHEN_DUE", "INLINE_WRITTEN_OUT_AT_ONCE", "INLINE_OUTLIVES_RUN"})
  void shippedSettingsReach(RareBranch mark) {
    SEEDS.assertReach(mark);
  }

  @Test
  void huntFindsAnUnsyncedRemoval() {
    assertFound(Patch.of("io.lockstep.storage.store.InlineRows", "batch.requireSync();", ""));
  }

  @Test
  void huntFindsABirthOnAHealingMember() {
    assertFound(
        Patch.of(
            "io.lockstep.storage.server.objects.ChangeOperation",
            "Durability.RECEIVED && view.mode() == MemberMode.RW",
            "Durability.RECEIVED"));
  }

  private static void assertFound(Patch bug) {
    SEEDS.showing("P35").assertFind(bug);
  }
}
