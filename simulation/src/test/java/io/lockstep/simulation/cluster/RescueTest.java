package io.lockstep.simulation.cluster;

import io.lockstep.simulation.cluster.ScriptedScene.Mutant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** An outage drops no file whose close has succeeded (P32, P58). */
class RescueTest {
  private static final String DELEGATIONS = "metadata.catalogue.DelegationOperations";
  private static final String SKIPPED = "metadata.catalogue.SkippedChanges";
  private static final String LOST_AND_FOUND = "fs.vfs.LostAndFound";

  @SuppressWarnings("ImmutableEnumChecker") // Its lambdas have no state.
  enum Scene implements ScriptedScene {
    UNRELATED(RescueScenes::unrelatedChangesCostNothing),
    CHMOD(RescueScenes::lateChmodDoesNotReopenADirectory),
    XATTRS(RescueScenes::lateChangesSpareNewerExtendedAttributes),
    REPLACED(RescueScenes::lateUnlinkSparesTheFileThatHasTakenItsName),
    TAKEN(RescueScenes::nameIsTaken),
    PARENT(RescueScenes::parentIsRemoved),
    LOCK(RescueScenes::lockIsLost),
    QUOTAS(RescueScenes::quotasAreUsedUp),
    FULL(RescueScenes::disksAreFull),
    STRANGERS(RescueScenes::strangersHaveTakenTheDirectories),
    NEXT_OUTAGE(RescueScenes::rescueMeetsTheNextOutage),
    AFTER_CLOSE(RescueScenes::attributesAreSetAfterTheClose),
    AT_MASTER(RescueScenes::masterSetsAnExtendedAttributeAfterTheClose),
    XATTR_SENT(RescueScenes::closeWaitsIfAnExtendedAttributeHasLeftTheQueue),
    NO_RECLAIMER(RescueScenes::sessionLeavesNothing),
    WRITTEN(it -> it.nameHasArrivedWithoutItsBytes(false)),
    REMOVED(it -> it.nameHasArrivedWithoutItsBytes(true));

    private final Consumer<RescueScenes> steps;

    Scene(Consumer<RescueScenes> steps) {
      this.steps = steps;
    }

    @Override
    public void run() {
      try (RescueScenes scenes = new RescueScenes()) {
        steps.accept(scenes);
      }
    }
  }

  static final List<Mutant> MUTANTS =
      List.of(
          Scene.UNRELATED.catches(
              "any change ends the delegation",
              DELEGATIONS,
              "SkippedChanges.coversWriters(state)",
              "false"),
          Scene.CHMOD.catches("sets the mode again", SKIPPED, "|| isOvertaken(change)", ""),
          Scene.XATTRS.catches(
              "sets the value again",
              SKIPPED,
              "|| !now.getGetXattr().getValue().equals(change.getFormerXattr())",
              ""),
          Scene.REPLACED.catches(
              "overlooks a rename",
              DELEGATIONS,
              "note(state, rename.getNewParent(), rename.getNewName());",
              ""),
          Scene.PARENT.catches(
              "stops at a refusal", SKIPPED, "coversWriters(state) &&", "false &&"),
          Scene.LOCK.catches(
              "keeps no copy", "fs.vfs.WriteBehind", "queue.copies().keep(copy);", ""),
          Scene.REMOVED.catches(
              "writes into a removed file",
              "replication.client.InodeContent",
              "file.wasDeletedInOutage()",
              "false"),
          Scene.QUOTAS.catches(
              "obeys the quota",
              "metadata.catalogue.MasterState",
              "passes(state, create.getRescue()) ||",
              ""),
          Scene.QUOTAS.catches(
              "has a quota for attributes", LOST_AND_FOUND, "set.setRescue(true)", "set"),
          Scene.TAKEN.catches(
              "drops extended attributes", LOST_AND_FOUND, "setXattrs(file.inode(), copy);", ""),
          Scene.AFTER_CLOSE.catches(
              "ignores later changes",
              "fs.behind.ClosedCopies",
              "rescue(kept.now)",
              "rescue(copy)"),
          Scene.AT_MASTER.catches(
              "follows only queued changes",
              "fs.vfs.XattrCalls",
              "behind.behind().onSent(asked.getInode(), change.setSetXattr(asked));",
              ""),
          Scene.XATTR_SENT.catches(
              "keeps a partial copy",
              "fs.vfs.WriteBehind",
              "known.getXattrBytes() != xattrs.sizeBytes()",
              "false"),
          Scene.FULL.catches("gives up on a full disk", LOST_AND_FOUND, "queue(copy, root);", ""),
          Scene.STRANGERS.catches(
              "uses any directory", LOST_AND_FOUND, "&& isSafe.test(found)", ""));

  @ParameterizedTest
  @EnumSource
  void closedFilesSurvive(Scene scene) {
    scene.run();
  }

  @ParameterizedTest
  @FieldSource("MUTANTS")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.assertCaught();
  }
}
