package io.lockstep.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.Variants;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Random outages find a mount that keeps too much, or too little (P32, P33). */
class OutageHuntTest {
  private static final int SEEDS_MAX = 300;

  @Test
  void ignoringTheWriterTokenIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.replication.leases.Suspension",
            "isChanged(offered.getAttributes()) ||",
            ""),
        8_000_003);
  }

  @Test
  @Tag("soak")
  void reportingTheBytesOfADeletedFileAsLostIsFound() {
    assertFound(
        Patch.of("io.lockstep.replication.writes.Losses", "deleted = true;", ""), 11_000_115);
  }

  @Test
  @Tag("soak")
  void failingACallForAnEarlierLossIsFound() {
    assertFound(
        Patch.of("io.lockstep.fs.client.MasterSession", "verdictNs = nowNs();", ""), 10_000_149);
  }

  @Test
  @Tag("soak")
  void estateKeepsNoHalfCopyFromTheReaper() {
    assertThat(problems(13_000_063)).isEmpty();
  }

  @Test
  @Tag("soak")
  void renewalsThatWaitBehindAnOldConnectionAreFound() {
    assertFound(
        Patch.of("io.lockstep.wire.netty.SessionConnectionTable", "server != Role.MASTER", "true"),
        13_000_078);
  }

  @Test
  @Tag("soak")
  void queuedSettlingWaitsForASilentMemberOnlyOnce() {
    assertThat(problems(14_000_034)).isEmpty();
  }

  @Test
  @Tag("soak")
  void sweepThatWaitsForASilentMemberIsFound() {
    assertFound(
        Patch.of("io.lockstep.metadata.server.sets.MasterSettler", "silent == null", "true"),
        19_000_114);
  }

  @Test
  void leavingNoEstateIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.catalogue.SessionOperations",
            "Estates.leave(state, session, nowNs);",
            "endSession(state, session.getSession());"),
        8_000_003);
  }

  @Test
  @Tag("soak")
  void acceptingEveryClaimIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.lockd.posix.FileLockTable",
            "!contested.contains(item)",
            "contested != null"),
        8_000_141);
  }

  @Test
  @Tag("soak")
  void forgettingReleasedLocksIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.fs.locks.ReleasedLocks",
            "piece.overlaps(range.start(), range.end())",
            "false"),
        8_000_066);
  }

  @Test
  @Tag("soak")
  void ageingWhileTheNetworkIsAwayIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.metadata.server.sessions.Sessions",
            "nowNs - heardNs > lifeNs / 3",
            "false"),
        8_000_009);
  }

  @Test
  @Tag("soak")
  void repeatingAWriteUnderASuspendedLeaseIsFound() {
    assertFound(
        Patch.of(
            "io.lockstep.replication.members.WriteBundler",
            "&& !call.lease.suspended.getAsBoolean()",
            ""),
        8_002_018);
  }

  private static void assertFound(Patch mutant, long first) {
    long seed = mutant.call(() -> firstFailing(first));
    assertThat(seed).isPositive();
    assertThat(problems(seed)).as("simulate --replay %d", seed).isEmpty();
  }

  private static long firstFailing(long first) {
    return LongStream.iterate(first, seed -> seed + 1)
        .filter(seed -> Recipe.of(seed).work() == Recipe.Work.OUTAGES)
        .limit(SEEDS_MAX)
        .filter(seed -> !problems(seed).isEmpty())
        .findFirst()
        .orElse(0);
  }

  private static List<String> problems(long seed) {
    List<String> problems =
        Recipe.of(seed).simulation(Variants.production()).endingEarly().run(note -> {}).problems();
    System.out.println(
        "seed " + seed + ": " + problems.stream().flatMap(String::lines).limit(1).toList());
    return problems;
  }
}
