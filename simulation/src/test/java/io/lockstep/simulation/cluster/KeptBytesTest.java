package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import io.lockstep.simulation.cluster.KeptBytesScenes.Outage;
import io.lockstep.simulation.cluster.KeptBytesScenes.Work;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Unsent bytes and calls outlast an outage, unless another mount has changed their file (P33). */
class KeptBytesTest {
  private static final String SUSPENSION = "replication.leases.Suspension";

  @SuppressWarnings("ImmutableEnumChecker") // Its lambdas have no state.
  enum Scene {
    PAUSE(KeptBytesScenes::waiterStaysBehindAPausedLease),
    SILENT_MEMBERS(KeptBytesScenes::waiterStaysBehindWhileMembersAreAway),
    LOST_ANSWER(KeptBytesScenes::appendHasArrivedWithoutAnAnswer),
    READERS(KeptBytesScenes::readersAndSnapshotsCostNothing),
    CHOSEN_TIME(it -> it.reportIsFenced(Work.CHOOSE_TIME)),
    UNSYNCED_TIME(KeptBytesScenes::backgroundReportIsFenced),
    TRUNCATION(it -> it.reportIsFenced(Work.TRUNCATE)),
    PIECES(it -> it.interrupt(Work.ACROSS_PIECES, Outage.CUT_OFF, 0, false)),
    OLD_REQUEST(KeptBytesScenes::oldRequestMeetsANewLease),
    FOREIGN_WRITE(KeptBytesScenes::foreignWriteWins),
    FOREIGN_PIECE(KeptBytesScenes::foreignWriteToAnotherPieceWins),
    FOREIGN_LOCK(it -> it.releasedLockWasTaken(false)),
    FORGOTTEN_LOCK(it -> it.releasedLockWasTaken(true)),
    EARLIER_USE(KeptBytesScenes::lockWasTakenOnlyAfterItsForeignUse),
    EARLIER_LEADER(KeptBytesScenes::lockWasReleasedUnderAnEarlierLeader),
    LOST_GUARD(KeptBytesScenes::waitingWriteHasLostItsGuard),
    LATER_CALL(KeptBytesScenes::laterCallWaitsForTheNextLease),
    CLEARED(KeptBytesScenes::locksAreCleared),
    POWER_CUT(KeptBytesScenes::setReopensWithALoss),
    LOST_REQUEST(KeptBytesScenes::requestIsNeverAnswered),
    NEW_FILE(it -> it.newFile(false)),
    NEW_FILE_OVERWRITTEN(it -> it.newFile(true)),
    MAPPING(it -> it.mappedStores(false, false)),
    MAPPING_OVERWRITTEN(it -> it.mappedStores(false, true)),
    LARGE_MAPPING_OVERWRITTEN(it -> it.mappedStores(true, true));

    private final Consumer<KeptBytesScenes> steps;

    Scene(Consumer<KeptBytesScenes> steps) {
      this.steps = steps;
    }

    void play() {
      try (KeptBytesScenes scenes = new KeptBytesScenes(1)) {
        steps.accept(scenes);
      }
    }
  }

  enum Mutant {
    NEVER_PAUSES(Scene.PAUSE, SUSPENSION, "suspend(State.PAUSED);", "end();"),
    GIVES_WAY_IN_VAIN(
        Scene.SILENT_MEMBERS,
        "replication.members.TransactionRunner",
        "sets.contains(set)",
        "false"),
    KEEPS_THE_OLD_LENGTH(
        Scene.LOST_ANSWER,
        "replication.buffer.WriteBuffer",
        "receivedSize = settled.getSize();",
        ""),
    SETTLING_IS_A_CHANGE(
        Scene.READERS, "metadata.namespace.Refresh", "update.hasWriter()", "false"),
    RETURNS_TOO_EARLY(Scene.READERS, SUSPENSION, "probe(this::advanceFile);", ""),
    SHOWS_THE_SETTLED_SIZE(
        Scene.READERS, "replication.writes.SizeOwner", "lease.isSuspended()", "false"),
    TRUSTS_A_SKIPPED_REPORT(
        Scene.UNSYNCED_TIME, "replication.writes.Refresher", "&& !sent.paused.getAsBoolean()", ""),
    FAILS_A_FENCED_CHANGE(
        Scene.TRUNCATION, "replication.writes.Refresher", "&& paused.getAsBoolean()", "&& false"),
    OWN_SEGMENT_IS_FOREIGN(
        Scene.PIECES, SUSPENSION, "head.seen = WriterTokens.newer(head.seen, seen);", ""),
    HEIR_USES_OLD_LEASES(
        Scene.OLD_REQUEST, "wire.master.MasterCall", "Succession.withoutLeases(sent);", ""),
    OVERWRITES(Scene.FOREIGN_WRITE, SUSPENSION, "isChanged(offered.getAttributes())", "false"),
    KEEPS_ITS_LOCKS(Scene.FOREIGN_WRITE, SUSPENSION, "isPaused() && hasWork()", "false"),
    BEGINS_IN_THE_PAUSE(
        Scene.LATER_CALL,
        "replication.leases.FileLease",
        "!op.part && suspension.isPaused()",
        "false"),
    IGNORES_OTHER_PIECES(
        Scene.FOREIGN_PIECE,
        "metadata.namespace.Segments",
        "change.level() >= FeatureLevel.FOURTH",
        "false"),
    COUNTS_AN_EARLIER_USE(
        Scene.EARLIER_USE, "fs.locks.LockSession", "|| allRefused", "|| !refused.isEmpty()"),
    IGNORES_RELEASED_LOCKS(Scene.FOREIGN_LOCK, SUSPENSION, "may ? goOn", "true ? goOn"),
    TRUSTS_A_LATER_LEADER(
        Scene.FORGOTTEN_LOCK, "fs.locks.ReleasedLocks", "endedInTerm == 0", "endedInTerm >= 0"),
    WRITES_WITHOUT_ITS_GUARD(
        Scene.LOST_GUARD,
        "replication.client.SessionChanges",
        "leases().forEach(FileLease::failWaitingChanges);",
        ""),
    APPENDS_BEHIND_A_LOSS(
        Scene.FOREIGN_WRITE, "replication.segments.HeldFlags", "!followsLoss &&", ""),
    OUTLASTS_A_CLEAR(
        Scene.CLEARED,
        "replication.client.SessionChanges",
        "file.lease().suspension().isSuspended()",
        "false"),
    FOLLOWS_A_GAP(Scene.POWER_CUT, SUSPENSION, "|| !carries(localId)", ""),
    WAITS_A_WEEK(
        Scene.LOST_REQUEST,
        "replication.members.TransactionRunner",
        "lease.onUnanswered(this::isHung);",
        ""),
    TRUSTS_A_NEW_FILE(Scene.NEW_FILE_OVERWRITTEN, SUSPENSION, "|| work.isLate()", ""),
    STALLS_THE_DROP(
        Scene.MAPPING,
        "replication.writes.WriteBack",
        "write.writtenAt().complete(write.offset());",
        ""),
    WRITES_OLD_PAGES(
        Scene.LARGE_MAPPING_OVERWRITTEN,
        "replication.segments.HeldFlags",
        "!file.pages().lateStores().areRefused()",
        "true");

    final Scene scene;
    final String type;
    final String piece;
    final String replacement;

    Mutant(Scene scene, String type, String piece, String replacement) {
      this.scene = scene;
      this.type = type;
      this.piece = piece;
      this.replacement = replacement;
    }
  }

  @ParameterizedTest
  @EnumSource
  void workIsLostOnlyForACause(Scene scene) {
    scene.play();
  }

  @ParameterizedTest
  @EnumSource
  void mutantIsCaught(Mutant mutant) {
    Scene scene = mutant.scene;
    Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
        .assertCaughtBy(() -> scene.play());
  }

  @ParameterizedTest
  @EnumSource
  @Tag("soak")
  void outageMayBeginAtAnyStep(Work work) {
    for (Outage outage : Outage.values()) {
      sweep(work, outage, false);
    }
    sweep(work, Outage.CUT_OFF, true);
  }

  private static void sweep(Work work, Outage outage, boolean overwritten) {
    boolean underWay = true;
    for (long afterUs = 0; underWay; afterUs += 300 + afterUs / 8) {
      try (KeptBytesScenes scenes = new KeptBytesScenes(2)) {
        underWay = scenes.interrupt(work, outage, afterUs, overwritten);
      } catch (AssertionError e) {
        throw new AssertionError(
            outage + " after " + afterUs + " us, overwritten: " + overwritten, e);
      }
    }
  }
}
