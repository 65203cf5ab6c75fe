package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.sick.Sickness;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Random seeds find a sick machine that harms the others, and false alarms (P8). */
class SickHuntTest {
  @Test
  @Tag("long")
  void testingWithSmallMessagesIsFound() {
    seeds(Sickness.NO_LARGE_FRAMES)
        .from(278)
        .showing("waits for over")
        .assertFind(
            Patch.of("io.lockstep.metadata.server.sets.CallBacks", ".setPadding(padding)", ""));
  }

  @Test
  @Tag("soak")
  void answerWithoutPaddingIsFound() {
    seeds(Sickness.SENDS_NO_LARGE_FRAMES)
        .from(1)
        .showing("is not named")
        .assertFind(
            Patch.of(
                "io.lockstep.storage.server.StorageDaemon",
                "request.getPadding()",
                "ByteString.EMPTY"));
  }

  @Test
  @Tag("long")
  void leaderThatKeepsItsLeadBehindABadPortIsFound() {
    seeds(Sickness.NO_LARGE_FRAMES)
        .from(278)
        .showing("healthy")
        .assertFind(
            Patch.of(
                "io.lockstep.wire.LinkPadding", "new LinkPadding<>(2)", "new LinkPadding<>(2000)"));
  }

  @Test
  @Tag("soak")
  void paddingOnlyTheTestWriteIsFound() {
    seeds(Sickness.RECEIVES_NO_LARGE_FRAMES)
        .from(579)
        .showing("is not named")
        .assertFind(
            Patch.of(
                "io.lockstep.wire.LinkPadding", "new LinkPadding<>(5)", "new LinkPadding<>(5000)"));
  }

  @Test
  @Tag("long")
  void readingFromASlowDiskIsFound() {
    seeds(Sickness.SLOW_DISK)
        .from(1)
        .showing("reads go to")
        .assertFind(
            Patch.of(
                "io.lockstep.replication.members.Members",
                "members.isEmpty() ? null : members",
                "null"));
  }

  @Test
  @Tag("long")
  void newFileOnASlowDiskIsFound() {
    seeds(Sickness.SLOW_DISK)
        .from(1)
        .showing("new files go to")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.server.sets.Growth", "daemons::isSlow", "daemon -> false"));
  }

  @Test
  @Tag("soak")
  void forgettingASlowDiskBetweenLateHeartbeatsIsFound() {
    seeds(Sickness.SLOW_DISK)
        .from(447)
        .showing("is not (named|called slow)")
        .assertFind(
            Patch.of("io.lockstep.metadata.server.sets.Daemons", "< JUDGED_NS", "< heardNs"));
  }

  @Test
  @Tag("soak")
  void blamingAHardDiskIsFound() {
    seeds(Sickness.HARD_DISK)
        .from(1)
        .showing("healthy daemon")
        .assertFind(Patch.of("io.lockstep.metadata.growth.SlowDisks", "judgedUs < SLOW_US ||", ""));
  }

  @Test
  @Tag("soak")
  void blamingABusyDiskIsFound() {
    seeds(Sickness.BUSY_DISK)
        .from(1)
        .showing("healthy daemon")
        .assertFind(
            Patch.of("io.lockstep.metadata.growth.SlowDisks", "!isBusy(disk, peers)", "true"));
  }

  @Test
  @Tag("soak")
  void blamingDisksThatAreAllSlowIsFound() {
    seeds(Sickness.ALL_DISKS_SLOW)
        .from(1)
        .showing("healthy daemon")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.growth.SlowDisks",
                "judgedUs >= TIMES_PEERS * peersUs &&",
                ""));
  }

  private static Seeds seeds(Sickness sickness) {
    return Seeds.of(Workload.SICK_MACHINE)
        .and(recipe -> Sickness.of(recipe.chance()) == sickness)
        .atMost(10);
  }
}
