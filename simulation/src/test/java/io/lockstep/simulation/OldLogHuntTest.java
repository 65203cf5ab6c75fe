package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.raft.Witnesses;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Seeds of the hunt in which masters go back pass, and find each missing rule of P30. */
class OldLogHuntTest {
  private static final int SEEDS = Integer.getInteger("oldlogs.seeds", 1);

  @Test
  @Tag("long")
  void noOldLogServesAndNoCurrentOneIsDiscarded() {
    Seeds.of(Workload.OLD_LOGS).assertPass(SEEDS);
  }

  @Test
  @Tag("soak")
  void oneOfThreeMastersCatchesUpUnderOtherFaults() {
    Seeds.with(Feature.MASTER_ROLLBACKS).assertPass(SEEDS);
  }

  @Test
  @Tag("long")
  void leaderThatIgnoresALateDaemonIsFound() {
    find(
        Patch.of("io.lockstep.metadata.server.Heartbeats", "lead.lasting.stopAsOld().run();", ""),
        1,
        "old log");
  }

  /** In the gate, WitnessesTest has the mutants of this decision. */
  @Test
  @Tag("soak")
  void mastersThatIgnoreTheDaemonsAtTheirStartAreFound() {
    Patch patch =
        Patch.of(Witnesses.class, "seen.getApplied() > Math.max(0, log.getLast())", "false");
    find(patch, 0, "old log of 1 masters");
    find(patch, 0, "old log of 3 masters");
  }

  private static void find(Patch patch, long first, String symptom) {
    Seeds.of(Workload.OLD_LOGS).from(first).showing(symptom).assertFind(patch);
  }
}
