package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Random outages find a mount that keeps too much, or too little (P32, P33). */
class OutageHuntTest {
  private static final int SEEDS_MAX = 300;

  @Test
  @Tag("soak")
  void ignoringTheWriterTokenIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.replication.suspension.Suspension",
            "isChanged(offered.getAttributes()) ||",
            ""),
        1);
  }

  @Test
  @Tag("soak")
  void removingASeenNameIsFound() {
    Seeds.of(Workload.OUTAGES)
        .from(76)
        .atMost(SEEDS_MAX)
        .showing("which another mount had seen")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.catalogue.SeenNames",
                "absent && coversReaders(state)",
                "false"));
  }

  @Test
  @Tag("soak")
  void droppingAClosedFileIsFound() {
    Seeds.of(Workload.OUTAGES)
        .atMost(SEEDS_MAX)
        .showing("neither under its name nor in lost")
        .assertFind(Patch.of("io.lockstep.fs.vfs.WriteBehind", "queue.copies().keep(copy);", ""));
  }

  @Test
  @Tag("soak")
  void losingNamesToAnUnrelatedChangeIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.catalogue.DelegationOperations",
            "SkippedChanges.coversWriters(state)",
            "false"),
        1);
  }

  @Test
  @Tag("long")
  void leavingNoCourtesyStateIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.catalogue.SessionOperations",
            "CourtesyStates.leave(state, session, nowNs);",
            "endSession(state, session.getSession());"),
        1);
  }

  @Test
  @Tag("soak")
  void acceptingEveryClaimIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.lockd.posix.FileLockTable",
            "!contested.contains(item)",
            "contested != null"),
        1);
  }

  @Test
  @Tag("soak")
  void forgettingReleasedLocksIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.fs.locks.ReleasedLocks",
            "piece.overlaps(range.start(), range.end())",
            "false"),
        1);
  }

  @Test
  @Tag("soak")
  void ageingWhileTheNetworkIsAwayIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.server.sessions.Sessions",
            "nowNs - heardNs > lifeNs / 3",
            "false"),
        1);
  }

  @Test
  @Tag("soak")
  void productPassesTheFirstSeeds() {
    Seeds.of(Workload.OUTAGES).assertPass(40);
  }

  private static void assertFound(Patch mutant, long first) {
    Seeds.of(Workload.OUTAGES).from(first).atMost(SEEDS_MAX).assertFind(mutant);
  }
}
