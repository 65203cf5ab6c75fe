package io.lockstep.simulation.cluster;

import io.lockstep.simulation.cluster.ScriptedScene.Mutant;
import io.lockstep.simulation.cluster.SuspendedWritesScenes.Outage;
import io.lockstep.simulation.cluster.SuspendedWritesScenes.Work;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** Unsent bytes and calls outlast an outage, unless another mount has changed their file (P33). */
class SuspendedWritesTest {
  private static final String SUSPENSION = "replication.suspension.Suspension";
  private static final String SUSPENDABLE_LEASE = "replication.leases.SuspendableLease";

  @SuppressWarnings("ImmutableEnumChecker") // Its lambdas have no state.
  enum Scene implements ScriptedScene {
    PAUSE(SuspendedWritesScenes::waiterStaysBehindAPausedLease),
    SILENT_MEMBERS(SuspendedWritesScenes::waiterStaysBehindWhileMembersAreAway),
    LOST_ANSWER(SuspendedWritesScenes::appendHasArrivedWithoutAnAnswer),
    READERS(SuspendedWritesScenes::readersAndSnapshotsCostNothing),
    CHOSEN_TIME(it -> it.reportIsFenced(Work.CHOOSE_TIME)),
    UNSYNCED_TIME(SuspendedWritesScenes::backgroundReportIsFenced),
    TRUNCATION(it -> it.reportIsFenced(Work.TRUNCATE)),
    LOGGED_TRUNCATION(it -> it.changeIsFenced()),
    PIECES(it -> it.interrupt(Work.ACROSS_PIECES, Outage.CUT_OFF, 0, false)),
    OLD_REQUEST(SuspendedWritesScenes::oldRequestMeetsANewLease),
    FOREIGN_WRITE(SuspendedWritesScenes::foreignWriteWins),
    FOREIGN_PIECE(SuspendedWritesScenes::foreignWriteToAnotherPieceWins),
    FOREIGN_LOCK(it -> it.releasedLockWasTaken(false)),
    FORGOTTEN_LOCK(it -> it.releasedLockWasTaken(true)),
    EARLIER_USE(SuspendedWritesScenes::lockWasTakenOnlyAfterItsForeignUse),
    EARLIER_LEADER(SuspendedWritesScenes::lockWasReleasedUnderAnEarlierLeader),
    LOST_GUARD(SuspendedWritesScenes::waitingWriteHasLostItsGuard),
    LATER_CALL(SuspendedWritesScenes::laterCallWaitsForTheNextLease),
    CLEARED(SuspendedWritesScenes::locksAreCleared),
    POWER_CUT(SuspendedWritesScenes::setReopensWithALoss),
    LOST_REQUEST(SuspendedWritesScenes::requestIsNeverAnswered),
    NEW_FILE(it -> it.newFile(false)),
    NEW_FILE_OVERWRITTEN(it -> it.newFile(true)),
    MAPPING(it -> it.mappedStores(false, false)),
    MAPPING_OVERWRITTEN(it -> it.mappedStores(false, true)),
    LARGE_MAPPING_OVERWRITTEN(it -> it.mappedStores(true, true));

    private final Consumer<SuspendedWritesScenes> steps;

    Scene(Consumer<SuspendedWritesScenes> steps) {
      this.steps = steps;
    }

    @Override
    public void run() {
      try (SuspendedWritesScenes scenes = new SuspendedWritesScenes(1)) {
        steps.accept(scenes);
      }
    }
  }

  static final List<Mutant> MUTANTS =
      List.of(
          Scene.PAUSE.catches("never pauses", SUSPENSION, "facts.hasSessionEnded() ||", "true ||"),
          Scene.SILENT_MEMBERS.catches(
              "gives way in vain",
              "replication.members.TransactionRunner",
              "sets.contains(set)",
              "false"),
          Scene.LOST_ANSWER.catches(
              "keeps the old length",
              "replication.buffer.WriteBuffer",
              "receivedSize = settled.getSize();",
              ""),
          Scene.READERS.catches(
              "settling is a change", "metadata.namespace.Refresh", "update.hasWriter()", "false"),
          Scene.READERS.catches(
              "returns too early", SUSPENDABLE_LEASE, "probe(this::advanceFile);", ""),
          Scene.READERS.catches(
              "shows the settled size",
              "replication.writes.SizeOwner",
              "lease.isSuspended()",
              "false"),
          Scene.UNSYNCED_TIME.catches(
              "trusts a skipped report",
              "replication.writes.Refresher",
              "&& !sent.paused.getAsBoolean()",
              ""),
          Scene.LOGGED_TRUNCATION.catches(
              "fails a fenced change",
              "replication.writes.Refresher",
              "&& paused.getAsBoolean()",
              "&& false"),
          Scene.PIECES.catches(
              "own segment is foreign", SUSPENSION, "seen = WriterTokens.newer(seen, token);", ""),
          Scene.OLD_REQUEST.catches(
              "reclaiming session uses old leases",
              "wire.master.MasterCall",
              "SessionContinuity.withoutLeases(sent);",
              ""),
          Scene.FOREIGN_WRITE.catches(
              "overwrites", SUSPENSION, "isChanged(offered.getAttributes())", "false"),
          Scene.FOREIGN_WRITE.catches(
              "keeps its locks", SUSPENDABLE_LEASE, "isPaused() && hasWork()", "false"),
          Scene.LATER_CALL.catches(
              "begins in the pause",
              "replication.leases.FileLease",
              "!op.part && suspension.isPaused()",
              "false"),
          Scene.FOREIGN_PIECE.catches(
              "ignores other pieces",
              "metadata.namespace.Segments",
              "change.level() >= FeatureLevel.FOURTH",
              "false"),
          Scene.EARLIER_USE.catches(
              "counts an earlier use",
              "fs.locks.LockSession",
              "|| allRefused",
              "|| !refused.isEmpty()"),
          Scene.FOREIGN_LOCK.catches(
              "ignores released locks", SUSPENSION, "!mayArriveLate", "false"),
          Scene.FORGOTTEN_LOCK.catches(
              "trusts a later leader",
              "fs.locks.ReleasedLocks",
              "endedInTerm == 0",
              "endedInTerm >= 0"),
          Scene.LOST_GUARD.catches(
              "writes without its guard",
              "replication.client.SessionChanges",
              "leases().forEach(FileLease::failWaitingChanges);",
              ""),
          Scene.FOREIGN_WRITE.catches(
              "appends behind a loss", "replication.segments.HeldFlags", "!followsLoss &&", ""),
          Scene.CLEARED.catches(
              "outlasts a clear",
              "replication.client.SessionChanges",
              "file.lease().suspension().isSuspended()",
              "false"),
          Scene.POWER_CUT.catches(
              "follows a gap", SUSPENSION, "|| facts.mayHaveLostSince(used.getEpoch())", ""),
          Scene.LOST_REQUEST.catches(
              "waits a week",
              "replication.members.TransactionRunner",
              "lease.onUnanswered(this::isHung);",
              ""),
          Scene.NEW_FILE_OVERWRITTEN.catches(
              "trusts a new file", SUSPENSION, "|| facts.isWorkLate()", ""),
          Scene.MAPPING.catches(
              "stalls the drop",
              "replication.writes.WriteBack",
              "write.writtenAt().complete(write.offset());",
              ""),
          Scene.LARGE_MAPPING_OVERWRITTEN.catches(
              "writes old pages",
              "replication.segments.HeldFlags",
              "!file.pages().lateStores().areRefused()",
              "true"));

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void workIsLostOnlyForACause(Scene scene) {
    scene.run();
  }

  @ParameterizedTest
  @FieldSource("MUTANTS")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.assertCaught();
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
      try (SuspendedWritesScenes scenes = new SuspendedWritesScenes(2)) {
        underWay = scenes.interrupt(work, outage, afterUs, overwritten);
      } catch (AssertionError e) {
        throw new AssertionError(
            outage + " after " + afterUs + " us, overwritten: " + overwritten, e);
      }
    }
  }
}
