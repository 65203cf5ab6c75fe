package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.disk.SimDisk;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A set whose members have stopped in order loses nothing, and no other set says so (P3). */
class OrderlyStopTest {
  @Test
  void unsyncedWriteSurvives() {
    try (UnsyncedCase c = new UnsyncedCase(3)) {
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.OK);
      c.assertReads("first");
      assertThat(c.mount.losses()).isZero();
    }
  }

  @Test
  void writeSurvivesOnTheOnlyReplica() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      String text = "long".repeat(20);
      for (int i = 0; i < 4; i++) {
        c.write(text + i);
        c.stopAll();
        c.startAll();
        assertThat(c.fsync()).isEqualTo(ErrorCode.OK);
        c.assertReads(text + i);
      }
    }
  }

  @Test
  void runsThatTookNoWritesDoNotMatter() {
    try (UnsyncedCase c = new UnsyncedCase(3)) {
      c.stopAll();
      c.storage(0).start();
      c.passMs(200);
      c.storage(0).stop(true);
      c.storage(1).start();
      c.passMs(200);
      c.storage(1).kill(true);
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.OK);
      c.assertReads("first");
    }
  }

  @Test
  void writeUnderWayReachesAllMembers() {
    try (UnsyncedCase c = new UnsyncedCase(3)) {
      c.cluster.network().cut(c.mount.host().name(), c.storage(2).host().name());
      Applications writer = c.begin(() -> Applications.write(c.mount, c.handle, "second"));
      c.passMs(100);
      assertThat(writer.codes()).isEmpty();
      c.stopAll();
      c.cluster.network().mendAll();
      c.startAll();
      writer.await(1);
      assertThat(writer.codes()).containsExactly(ErrorCode.OK);
      assertThat(c.fsync()).isEqualTo(ErrorCode.OK);
      c.passMs(1000);
      c.storage(0).kill(true);
      c.storage(1).kill(true);
      c.assertReads("second");
    }
  }

  @Test
  void syncWaitsForAMemberThatHasJustStarted() {
    try (UnsyncedCase c = new UnsyncedCase(2)) {
      c.stopAll();
      c.storage(0).start();
      Applications syncer = c.begin(() -> c.files().fsync(c.handle, false));
      c.passMs(1000);
      c.storage(1).start();
      syncer.await(1);
      assertThat(syncer.codes()).containsExactly(ErrorCode.OK);
    }
  }

  @Test
  @Tag("long")
  void takingARefusalForAFailureIsCaught() {
    Patch.of(
            "io.lockstep.replication.members.TransactionRunner",
            "REFUSALS.containsAll(failures)",
            "false")
        .assertCaughtBy(() -> new OrderlyStopTest().syncWaitsForAMemberThatHasJustStarted());
  }

  @Test
  void crashOfTheNextRunIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.stopAll();
      c.startAll();
      c.write("second");
      c.cutPower();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void crashOfOneMemberIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(3)) {
      c.storage(1).kill(true);
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void failedLastSyncIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().failObjectSyncs(1);
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void unfinishedSyncIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().cutAfter(0);
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void syncThatHasJustFailedIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().failObjectSyncs(1);
      while (c.storage(0).disk().failedSyncs() == 0) {
        assertThat(c.cluster.time().step()).isTrue();
      }
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void earlierFailedSyncIsALoss() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.storage(0).disk().failObjectSyncs(1);
      c.passMs(5000);
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  void lossIsNotHiddenByALaterOrderlyStop() {
    try (UnsyncedCase c = new UnsyncedCase(1)) {
      c.cutPower();
      c.startAll();
      long lost = c.cluster.masters().config().reopenedEpoch();
      c.stopAll();
      c.startAll();
      assertThat(c.cluster.masters().config().lossEpoch()).isEqualTo(lost);
    }
  }

  /**
   * The copy is too young for its stamp to show that, has no tally, and repeats the number of the
   * true run.
   */
  @Test
  void oldCopyDoesNotSpeakForTheTrueRun() {
    try (UnsyncedCase c =
        new UnsyncedCase(1, Variants.production().withFirstLevel(FeatureLevel.SIXTH))) {
      c.stopAll();
      SimDisk.Image copy = c.storage(0).disk().image(true);
      c.startAll();
      c.write("second");
      c.storage(0).rollBack(copy);
      c.storage(0).start();
      c.passMs(200);
      c.stopAll();
      c.startAll();
      assertThat(c.fsync()).isEqualTo(ErrorCode.IO_ERROR);
    }
  }

  @Test
  @Tag("long")
  void stopWithoutASyncIsCaught() {
    Patch.of("io.lockstep.storage.server.disk.ObjectSyncs", "durable &= tryLastSync(object);", "")
        .assertCaughtBy(() -> new OrderlyStopTest().writeSurvivesOnTheOnlyReplica());
  }

  @Test
  @Tag("long")
  void ignoringTheLastSyncIsCaught() {
    Patch.of("io.lockstep.storage.server.StorageDaemon", "durable && registered", "registered")
        .assertCaughtBy(() -> new OrderlyStopTest().failedLastSyncIsALoss());
  }

  @Test
  @Tag("long")
  void ignoringASyncUnderWayIsCaught() {
    Patch.of(
            "io.lockstep.storage.server.disk.ObjectSyncs",
            "earlier.isHarmless() && tryBringToRest(object) && earlier.isHarmless()",
            "tryBringToRest(object)")
        .assertCaughtBy(() -> new OrderlyStopTest().syncThatHasJustFailedIsALoss());
  }

  @Test
  @Tag("long")
  void believingAnUnregisteredRunIsCaught() {
    Patch.of("io.lockstep.storage.server.StorageDaemon", "durable && registered", "durable")
        .assertCaughtBy(() -> new OrderlyStopTest().oldCopyDoesNotSpeakForTheTrueRun());
  }

  @Test
  @Tag("long")
  void believingAnotherRunIsCaught() {
    Patch.of(
            "io.lockstep.metadata.server.sets.Daemons",
            "getOrderlyRunsList().contains(member.incarnation())",
            "getOrderlyRunsCount() > 0")
        .assertCaughtBy(() -> new OrderlyStopTest().crashOfTheNextRunIsALoss());
  }

  @Test
  @Tag("long")
  void believingOneMemberIsCaught() {
    Patch.of(
            "io.lockstep.metadata.sets.ReplicaSetController",
            "allMatch(stoppedInOrder)",
            "anyMatch(stoppedInOrder)")
        .assertCaughtBy(() -> new OrderlyStopTest().crashOfOneMemberIsALoss());
  }

  @Test
  @Tag("long")
  void forgettingALossIsCaught() {
    Patch.of(
            "io.lockstep.metadata.sets.ReplicaSetController",
            "kept ? config.lossEpoch()",
            "kept ? 0")
        .assertCaughtBy(() -> new OrderlyStopTest().lossIsNotHiddenByALaterOrderlyStop());
  }
}
