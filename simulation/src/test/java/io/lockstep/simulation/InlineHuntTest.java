package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs seeds of the hunt that have inline objects (P35). */
class InlineHuntTest {
  private static final int SEEDS_MAX = 100;

  private static void run(long index) {
    long seed = InlineChoice.FIRST_SEED + index;
    Simulation simulation = Recipe.of(seed).simulation(Variants.production()).endingEarly();
    assertThat(simulation.run(note -> {}).problems()).as("simulate --replay %d", seed).isEmpty();
  }

  @Test
  void fixedSeedsPass() {
    List<RareBranch> marks =
        List.of(
            RareBranch.INLINE_WRITTEN_OUT_WHEN_DUE,
            RareBranch.INLINE_WRITTEN_OUT_AT_ONCE,
            RareBranch.INLINE_OUTLIVES_RUN);
    List<Long> before = marks.stream().map(RareBranch::count).toList();
    LongStream.of(18, 19, 35).forEach(InlineHuntTest::run);
    assertThat(marks).allMatch(mark -> mark.count() > before.get(marks.indexOf(mark)));
  }

  @Test
  @Tag("soak")
  void huntFindsAnUnsyncedRemoval() {
    assertFound(Patch.of("io.lockstep.storage.store.InlineRows", "batch.requireSync();", ""));
  }

  @Test
  @Tag("soak")
  void huntFindsABirthOnAHealingMember() {
    assertFound(
        Patch.of(
            "io.lockstep.storage.server.objects.ChangeOperation",
            "Durability.RECEIVED && view.mode() == MemberMode.RW",
            "Durability.RECEIVED"));
  }

  private static void assertFound(Patch bug) {
    String failure =
        bug.assertCaughtBy(() -> LongStream.range(0, SEEDS_MAX).forEach(InlineHuntTest::run));
    System.out.println(failure);
    assertThat(failure).contains("P35");
  }
}
