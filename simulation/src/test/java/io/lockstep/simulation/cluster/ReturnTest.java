package io.lockstep.simulation.cluster;

import io.lockstep.core.patch.Patch;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A patient mount keeps the locks, names and open files that no other one has taken (P32). */
class ReturnTest {
  @SuppressWarnings("ImmutableEnumChecker") // Its method references have no state.
  enum Scene {
    NETWORK(ReturnScenes::networkIsAway),
    LATE_REPORT(ReturnScenes::returnsAfterTheTimeOfGrace),
    FIRST_REPORT(ReturnScenes::firstReportMeetsAnUpgrade),
    REVOKED(ReturnScenes::certificateWasRevoked),
    NO_HEIR(ReturnScenes::noHeirComesInTime),
    DELETED_VOLUME(ReturnScenes::volumeWasDeleted),
    DISMISSED(ReturnScenes::holdsUpAReader),
    NO_REPORT(ReturnScenes::neverReports),
    MISSED_CLEAR(ReturnScenes::missesAClear),
    READERS(ReturnScenes::othersOnlyRead),
    TAKEN(ReturnScenes::oneLockWasTaken),
    TESTED(ReturnScenes::lockWasFoundFree),
    DELEGATED(ReturnScenes::lockWasTakenUnderADelegation),
    RELEASED(ReturnScenes::releasedLockWasTaken),
    EARLY_LEADER(ReturnScenes::leaderIsNewBeforeTheEnd),
    LATE_LEADER(ReturnScenes::leaderIsNewAfterTheEnd),
    TWO_HEIRS(ReturnScenes::heirExpiresBeforeItsClaim),
    CLEARED(ReturnScenes::lockWasCleared),
    RESTORED(ReturnScenes::masterWasRestored),
    LOST_ANSWERS(ReturnScenes::answersWereLost),
    REPLACED(ReturnScenes::removedNameWasReplaced),
    CHMOD(ReturnScenes::chmodCameAfterAWrite),
    WRITTEN(ReturnScenes::removedFileWasWritten),
    OPENED(ReturnScenes::removedFileWasOpenedToWrite),
    OPENING(ReturnScenes::removalCameInsideAnOpen),

    NEIGHBOUR(ReturnScenes::neighbourOfARemovedFileWasWritten),
    SNAPSHOT(ReturnScenes::snapshotCameBetween);

    private final Consumer<ReturnScenes> steps;

    Scene(Consumer<ReturnScenes> steps) {
      this.steps = steps;
    }

    void play() {
      try (ReturnScenes scenes = new ReturnScenes()) {
        steps.accept(scenes);
      }
    }
  }

  enum Mutant {
    AGES_IN_AN_OUTAGE(
        Scene.NETWORK,
        "metadata.server.sessions.Sessions",
        "alone && session.tenure != 0",
        "false"),
    DISMISSES_THE_SILENT(
        Scene.LATE_REPORT, "metadata.server.sessions.Sessions", "|| isExcused(session)", ""),
    GRACE_ENDS_BY_TIME(
        Scene.LATE_REPORT, "lockd.server.LeaseEffects", "return insists;", "return false;"),
    GRACE_NEVER_ENDS(Scene.NO_REPORT, "lockd.server.LeaseEffects", "if (insists)", "if (false)"),
    WANTS_THE_SAME_MODE(
        Scene.FIRST_REPORT,
        "lockd.posix.FileLockTable",
        "there.covers(item.holder(), item)",
        "there.has(item)"),
    TAKES_ANY_TENURE(Scene.MISSED_CLEAR, "fs.client.MasterSession", "user.onTenureEnded();", ""),
    RECALLS_NO_NAMES(
        Scene.READERS, "metadata.catalogue.Delegations", "&& heir.getLate()", "&& false"),
    FORGETS_A_GRANT(
        Scene.TAKEN,
        "lockd.posix.LockUses",
        "use.conflictsWith(lock)",
        "use.conflictsWith(lock) && false"),
    SENDS_GUARDED_WORK(Scene.TAKEN, "fs.client.MasterSession", "succession.restart(0);", ""),
    FORGETS_A_TEST(
        Scene.TESTED,
        "lockd.posix.FileLockTable",
        "uses.onUsed(request, operations.newestPosition()); return null;",
        "return null;"),
    FORGETS_A_DELEGATION(
        Scene.DELEGATED, "lockd.posix.LockUses", "Long.MAX_VALUE, true", "Long.MAX_VALUE, false"),
    FORGETS_A_RELEASE(
        Scene.RELEASED,
        "fs.locks.ReleasedLocks",
        "piece.overlaps(range.start(), range.end())",
        "false"),
    REAPS_UNKNOWN_FILES(
        Scene.EARLY_LEADER, "metadata.server.names.Reaper", "volumes.isEmpty() ?", "true ?"),
    GRANTS_AN_UNSEEN_END(
        Scene.LATE_LEADER,
        "lockd.posix.LockUses",
        ": OptionalLong.empty()",
        ": OptionalLong.of(0)"),
    CLAIMS_FROM_AN_HEIR(
        Scene.TWO_HEIRS, "fs.locks.LockSession", "claim == 0 ? session : claim", "session"),
    CLEAR_LEAVES_AN_ESTATE(
        Scene.CLEARED, "metadata.catalogue.Estates", "if (!order.getEnds())", "if (true)"),
    RESTORE_KEEPS_ESTATES(
        Scene.RESTORED, "metadata.catalogue.Restoring", "estate -> true", "estate -> false"),
    INHERITS_NO_ANSWERS(
        Scene.LOST_ANSWERS,
        "metadata.catalogue.Estates",
        "Answers.copy(state, estate.getSession(), heir.getSession());",
        ""),
    CHANGE_ENDS_NO_DELEGATION(
        Scene.REPLACED, "metadata.catalogue.DelegationOperations", "&& !found", "&& false"),
    DELEGATES_TO_THE_LATE(
        Scene.REPLACED, "metadata.catalogue.DelegationOperations", "if (late ||", "if ("),
    HIDES_A_LATE_CHMOD(Scene.CHMOD, "metadata.catalogue.DelegationOperations", "ofHeir ||", ""),
    OVERLOOKS_AN_OPEN(
        Scene.OPENED, "metadata.server.names.Queries", "-> noteAndOpen(work)", "-> open(work)"),
    OPENS_A_REMOVED_FILE(
        Scene.OPENING, "metadata.namespace.Orphans", "row.length > LATE_REMOVER", "false"),
    HIDES_AN_OPEN(Scene.OPENED, "fs.vfs.Opener", "contents.isWriter(inode)", "true"),
    REMOVES_NEWER_BYTES(
        Scene.WRITTEN,
        "metadata.catalogue.ForeignWriters",
        "holder == null ||",
        "holder != null &&");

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
  void onlyWhatOthersTookIsLost(Scene scene) {
    scene.play();
  }

  @ParameterizedTest
  @EnumSource
  void mutantIsCaught(Mutant mutant) {
    Scene scene = mutant.scene;
    Patch.of("io.lockstep." + mutant.type, mutant.piece, mutant.replacement)
        .assertCaughtBy(() -> scene.play());
  }
}
