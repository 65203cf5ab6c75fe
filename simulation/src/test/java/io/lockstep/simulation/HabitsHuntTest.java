package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The seeds of the hunt whose programs never sync, and ignore the error of close (P45, P59). */
@Tag("long")
class HabitsHuntTest {
  private static final Seeds SEEDS = Seeds.of(Workload.HABITS);
  private static final Seeds FULL = Seeds.with(Feature.FULL_VOLUME);

  @Test
  @Tag("soak")
  void seedsPass() {
    SEEDS.from(Long.getLong("seed", 1)).assertPass(Integer.getInteger("habits.seeds", 1));
  }

  @Test
  void findsARenameThatDoesNotSync() {
    SEEDS
        .from(25)
        .showing("neither its old nor its new contents")
        .assertFind(Patch.of("io.lockstep.fs.vfs.Renames", "contents.sync(file);", ""));
  }

  @Test
  @Tag("soak")
  void findsAWriteThatIsBufferedForAFullSet() {
    FULL.from(1235)
        .showing("whose writes have succeeded")
        .assertFind(
            Patch.of(
                "io.lockstep.replication.client.ObjectContent",
                "session.fullSets().contains(set)",
                "false"));
  }
}
