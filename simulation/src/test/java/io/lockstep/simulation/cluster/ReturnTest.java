package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.simulation.cluster.ScriptedScene.Mutant;
import io.lockstep.wire.message.ClusterStatus;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** A hard mount keeps the locks, names and open files that no other one has taken (P32). */
class ReturnTest {
  @SuppressWarnings("ImmutableEnumChecker") // Its method references have no state.
  enum Scene implements ScriptedScene {
    NETWORK(ReturnScenes::networkIsAway),
    LATE_REPORT(ReturnScenes::returnsAfterTheTimeOfGrace),
    FIRST_REPORT(ReturnScenes::firstReportMeetsAnUpgrade),
    REVOKED(ReturnScenes::certificateWasRevoked),
    NO_RECLAIMER(ReturnScenes::noReclaimerComesInTime),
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
    TWO_RECLAIMERS(ReturnScenes::reclaimerExpiresBeforeItsClaim),
    CLEARED(ReturnScenes::lockWasCleared),
    RESTORED(ReturnScenes::masterWasRestored),
    LOST_ANSWERS(ReturnScenes::answersWereLost),
    REPLACED(ReturnScenes::removedNameWasReplaced, FeatureLevel.SIXTH),
    CHMOD(ReturnScenes::chmodCameAfterAWrite),
    WRITTEN(ReturnScenes::removedFileWasWritten),
    OPENED(ReturnScenes::removedFileWasOpenedToWrite),
    OPENING(ReturnScenes::removalCameInsideAnOpen),
    SECOND_OPEN(ReturnScenes::removalCameBeforeASecondOpen),
    OVERTAKEN_OPEN(ReturnScenes::removalOvertookTheNoteOfAnOpen),
    NEIGHBOUR(ReturnScenes::neighbourOfARemovedFileWasWritten),
    SNAPSHOT(ReturnScenes::snapshotCameBetween);

    private final Consumer<ReturnScenes> steps;

    private final int level;

    Scene(Consumer<ReturnScenes> steps) {
      this(steps, FeatureLevel.HIGHEST);
    }

    Scene(Consumer<ReturnScenes> steps, int level) {
      this.level = level;
      this.steps = steps;
    }

    @Override
    public void run() {
      try (ReturnScenes scenes = new ReturnScenes(level)) {
        steps.accept(scenes);
      }
    }
  }

  static final List<Mutant> MUTANTS =
      List.of(
          Scene.NETWORK.catches(
              "ages in an outage",
              "metadata.server.sessions.Sessions",
              "alone && session.reclaimRight != 0",
              "false"),
          Scene.LATE_REPORT.catches(
              "dismisses the silent",
              "metadata.server.sessions.Sessions",
              "|| isExcused(session)",
              ""),
          Scene.LATE_REPORT.catches(
              "grace ends by time",
              "lockd.server.LeaseEffects",
              "return insists;",
              "return false;"),
          Scene.NO_REPORT.catches(
              "grace never ends", "lockd.server.LeaseEffects", "if (insists)", "if (false)"),
          Scene.FIRST_REPORT.catches(
              "wants the same mode",
              "lockd.posix.FileLockTable",
              "there.covers(item.holder(), item)",
              "there.has(item)"),
          Scene.MISSED_CLEAR.catches(
              "takes any reclaim right",
              "fs.client.MasterSession",
              "user.onReclaimRightEnded();",
              ""),
          Scene.READERS.catches(
              "recalls no names",
              "metadata.catalogue.Delegations",
              "&& reclaimer.getLate()",
              "&& false"),
          Scene.TAKEN.catches(
              "forgets a grant",
              "lockd.posix.LockUses",
              "use.conflictsWith(lock)",
              "use.conflictsWith(lock) && false"),
          Scene.TAKEN.catches(
              "sends guarded work", "fs.client.MasterSession", "succession.restart(0);", ""),
          Scene.TESTED.catches(
              "forgets a test",
              "lockd.posix.FileLockTable",
              "uses.onUsed(request, operations.newestPosition()); return null;",
              "return null;"),
          Scene.DELEGATED.catches(
              "forgets a delegation",
              "lockd.posix.LockUses",
              "Long.MAX_VALUE, true",
              "Long.MAX_VALUE, false"),
          Scene.RELEASED.catches(
              "forgets a release",
              "fs.locks.ReleasedLocks",
              "piece.overlaps(range.start(), range.end())",
              "false"),
          Scene.EARLY_LEADER.catches(
              "reaps unknown files",
              "metadata.server.names.Reaper",
              "volumes.isEmpty() ?",
              "true ?"),
          Scene.LATE_LEADER.catches(
              "grants an unseen end",
              "lockd.posix.LockUses",
              ": OptionalLong.empty()",
              ": OptionalLong.of(0)"),
          Scene.TWO_RECLAIMERS.catches(
              "claims from a reclaiming session",
              "fs.locks.LockSession",
              "claim == 0 ? session : claim",
              "session"),
          Scene.CLEARED.catches(
              "clear leaves a courtesy state",
              "metadata.catalogue.CourtesyStates",
              "if (!order.getEnds() &&",
              "if ("),
          Scene.RESTORED.catches(
              "restore keeps courtesy states",
              "metadata.catalogue.Restoring",
              "_ -> true",
              "_ -> false"),
          Scene.LOST_ANSWERS.catches(
              "inherits no answers",
              "metadata.catalogue.CourtesyStates",
              "Answers.copy(state, courtesyState.getSession(), reclaimer.getSession());",
              ""),
          Scene.REPLACED.catches(
              "change ends no delegation",
              "metadata.catalogue.DelegationOperations",
              "&& !found",
              "&& false"),
          Scene.REPLACED.catches(
              "delegates to the late",
              "metadata.catalogue.DelegationOperations",
              "if (late ||",
              "if ("),
          Scene.CHMOD.catches(
              "hides a late chmod",
              "metadata.catalogue.DelegationOperations",
              "ofReclaimer = new",
              "ofReclaimer = false && new"),
          Scene.OVERTAKEN_OPEN.catches(
              "overlooks an open",
              "metadata.server.names.Queries",
              "-> afterNotes(work, this::open)",
              "-> open(work)"),
          Scene.SECOND_OPEN.catches(
              "hides an open", "fs.vfs.Opener", "contents.isWriter(inode)", "true"),
          Scene.OPENING.catches(
              "opens a removed file",
              "metadata.namespace.Orphans",
              "row.length > LATE_REMOVER",
              "false"),
          Scene.WRITTEN.catches(
              "removes newer bytes",
              "metadata.catalogue.SeenNames",
              "absent || holder.getReclaimRight() != 0",
              "false"));

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void onlyWhatOthersTookIsLost(Scene scene) {
    scene.run();
  }

  @Test
  void statusShowsTheLeasesAndTheGracePeriod() {
    try (ReturnStage it = new ReturnStage() {}) {
      Request.Builder status =
          Request.newBuilder().setClusterStatus(ClusterStatus.getDefaultInstance());
      long handle = it.open(it.away, "a");
      it.run(it.away, () -> Applications.write(it.away, handle, "leased"));
      it.pass(1);
      assertThat(it.order(status).getClusterStatus().getLeases()).isOne();
      it.cut();
      it.restartMaster(1);
      it.pass(2);
      assertThat(it.order(status).getClusterStatus().getInGrace()).isTrue();
      it.mend();
      assertThat(it.order(status).getClusterStatus().getInGrace()).isFalse();
    }
  }

  @ParameterizedTest
  @FieldSource("MUTANTS")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.assertCaught();
  }
}
