package io.lockstep.metadata.server;

import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Plants a bug in each decision of P51. */
@Tag("long")
class MirrorRolesMutantTest {
  private static final String CATALOGUE = "io.lockstep.metadata.catalogue.";
  private static final String SERVER = "io.lockstep.metadata.server.";

  @Test
  void secondWriterIsCaught() {
    Patch.of(CATALOGUE + "MirrorSessions", "open.getKind() != SessionKind.MIRROR_WRITER", "true")
        .assertCaughtBy(() -> new MirrorRolesTest().onlyTheServiceOfAServerWritesAMirror());
  }

  @Test
  void clientAsWriterIsCaught() {
    Patch.of(SERVER + "MirrorGate", "kind == SessionKind.PLAIN_SESSION ||", "true ||")
        .assertCaughtBy(() -> new MirrorRolesTest().onlyTheServiceOfAServerWritesAMirror());
  }

  @Test
  void snapshotOfHalfARoundIsCaught() {
    Patch.of(CATALOGUE + "MirrorRounds", "mirrors.isMirror() ?", "false ?")
        .assertCaughtBy(() -> new MirrorRolesTest().onlyTheServiceOfAServerWritesAMirror());
  }

  @Test
  void serviceThatComesBackIsCaught() {
    Patch.of(
            CATALOGUE + "MirrorSessions",
            "isService(open.getKind()) && open.getFormerSession() != 0",
            "false")
        .assertCaughtBy(
            () -> new MirrorRolesTest().replacedServiceCommitsNothingAndItsSuccessorGoesOn());
  }

  @Test
  void latePositionIsCaught() {
    Patch.of(CATALOGUE + "MirrorRounds", "advance.getSerial() < session.getSerial()", "false")
        .assertCaughtBy(
            () -> new MirrorRolesTest().replacedServiceCommitsNothingAndItsSuccessorGoesOn());
  }

  @Test
  void commitAfterAPromotionIsCaught() {
    Patch.of(CATALOGUE + "SnapshotOperations", "!Replies.isOk(wanted)", "false")
        .assertCaughtBy(() -> new MirrorRolesTest().commitThatAPromotionOvertakesMakesNoPair());
  }

  @Test
  void prunedMountIsCaught() {
    Patch.of(CATALOGUE + "MirrorRounds", "!mounted.contains(old.getName())", "true")
        .assertCaughtBy(
            () -> new MirrorRolesTest().historyIsPrunedOnlyByCommitsAndSparesAMountedPair());
  }

  @Test
  void roundOnAFullDiskIsCaught() {
    Patch.of(SERVER + "snapshots.MirrorCoordinator", "room.usesNearlyFullDisk(volume)", "false")
        .assertCaughtBy(() -> new MirrorRolesTest().fullMirrorStopsAndKeepsItsPositionAndHistory());
  }

  @Test
  void promotionOfHalfARoundIsCaught() {
    Patch.of(
            CATALOGUE + "MirrorSwitches",
            "chosen.equals(base) && !record.hasRound()",
            "chosen.equals(base)")
        .assertCaughtBy(() -> new MirrorRolesTest().forcedPromotionRevertsAnUnfinishedRound());
  }

  @Test
  void trustInTheClockOfTheSourceIsCaught() {
    Patch.of(CATALOGUE + "MirrorRounds", "isNew ? nowMs", "isNew ? round.getTarget().getTakenMs()")
        .assertCaughtBy(
            () -> new MirrorRolesTest().sourceWithAWrongClockCannotPassTodayForYesterday());
  }

  @Test
  void mountThatOutlivesADemotionIsCaught() {
    Patch.of(CATALOGUE + "MirrorSwitches", "record.setSessionMin(Catalogue.nextId(state));", "")
        .assertCaughtBy(
            () -> new MirrorRolesTest().plannedSwitchShutsOutWritersAndNeedsTheLastPair());
  }

  @Test
  void followWithoutSavingIsCaught() {
    Patch.of(CATALOGUE + "MirrorSwitches", "setHasOwnWork(!empty)", "setHasOwnWork(false)")
        .assertCaughtBy(
            () -> new MirrorRolesTest().wayBackSavesUnsentWorkAndRevertsToTheCommonPair());
  }

  @Test
  void oldDemotionThatCountsIsCaught() {
    Patch.of(CATALOGUE + "MirrorSwitches", "toBuilder().clearDemoted()", "toBuilder()")
        .assertCaughtBy(() -> new MirrorRolesTest().wayBackDoesNotTakeAnOldDemotionForANewOne());
  }

  @Test
  void restoreThatKeepsMirrorsIsCaught() {
    Patch.of(CATALOGUE + "Restoring", ".onRestore();", ";")
        .assertCaughtBy(() -> new MirrorRolesTest().restorePausesAMirrorAndDropsTheIdsOfPairs());
  }

  @Test
  void prunedCopyOfALostOriginalIsCaught() {
    Patch.of(CATALOGUE + "PairHistory", "each.getSparedUntilMs() <= nowMs", "true")
        .assertCaughtBy(() ->
            new MirrorRolesTest().lostBasePausesTheMirrorWhichKeepsItForThirtyDaysOfFollowing());
  }

  @Test
  void readerOfTheLiveTreeIsCaught() {
    Patch.of(SERVER + "MirrorGate", "request.getSnapshot() != 0 &&", "")
        .assertCaughtBy(() -> new MirrorRolesTest().mirrorsCertificateOnlyReadsSnapshots());
  }

  @Test
  void targetThatDisplacesTheBaseIsCaught() {
    Patch.of(CATALOGUE + "Followers", "made.getMirror().getBase()", "0")
        .assertCaughtBy(() -> new MirrorRolesTest().followerOwnsTwoSnapshotsAndGetsOneAMinute());
  }

  @Test
  void baseThatNobodyAdoptsIsCaught() {
    Patch.of(CATALOGUE + "Followers", "adopt(state, session, base);", "")
        .assertCaughtBy(
            () -> new MirrorRolesTest().mirrorWithANewNameDeletesTheSnapshotOfItsOldOne());
  }

  @Test
  void targetThatOutlivesAFailoverIsCaught() {
    Patch.of(
            CATALOGUE + "MirrorSwitches", "Followers.keepOnly(state, volume.getVolume(), it)", "{}")
        .assertCaughtBy(
            () -> new MirrorRolesTest().wayBackSavesUnsentWorkAndRevertsToTheCommonPair());
  }

  @Test
  void leaderThatWaitsForAMirrorIsCaught() {
    Patch.of(CATALOGUE + "MasterState", "session.getKind() != SessionKind.MIRROR_READER", "true")
        .assertCaughtBy(() -> new MirrorRolesTest().remoteSessionDelaysNoLeaderAndBlocksNoRevert());
  }
}
