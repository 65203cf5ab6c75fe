package io.lockstep.simulation.cluster;

import io.lockstep.core.FeatureLevel;
import io.lockstep.simulation.cluster.ScriptedScene.Mutant;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.FieldSource;

/** Late work does not undo what other mounts have concluded meanwhile (P32, P33). */
class LateWorkTest {
  private static final String SKIPPED = "metadata.catalogue.SkippedChanges";

  @SuppressWarnings("ImmutableEnumChecker") // Its lambdas have no state.
  enum Scene implements ScriptedScene {
    LOOKUP(LateWorkScenes::lookupKeepsOnlyItsName),
    LISTING(LateWorkScenes::listingCostsNoNewFile),
    CREATION(LateWorkScenes::refusedCreationHasSeenTheName),
    READ(it -> it.leaseKeepsTheName(false)),
    WRITE(it -> it.leaseKeepsTheName(true)),
    TREE(LateWorkScenes::openFileKeepsItsDirectories),
    NEW_TREE(LateWorkScenes::newDirectoryNeedsTheName),
    // These two get no help from the rule that skips each refused change.
    SIXTH_TREE(LateWorkScenes::openFileKeepsItsDirectories, FeatureLevel.SIXTH),
    SIXTH_NEW_TREE(LateWorkScenes::newDirectoryNeedsTheName, FeatureLevel.SIXTH),
    TIMES(LateWorkScenes::editsAreDatedByTheirArrival),
    COPY(LateWorkScenes::sourceOfADroppedCopyStays),
    COPY_AND_LOOKUP(LateWorkScenes::sourceStaysIfItsRemovalFollowsALookup),
    RENAME(LateWorkScenes::waitingRenameNeedsTheName);

    private final Consumer<LateWorkScenes> steps;
    private final int level;

    Scene(Consumer<LateWorkScenes> steps) {
      this(steps, FeatureLevel.HIGHEST);
    }

    Scene(Consumer<LateWorkScenes> steps, int level) {
      this.steps = steps;
      this.level = level;
    }

    @Override
    public void run() {
      try (LateWorkScenes scenes = new LateWorkScenes(level)) {
        steps.accept(scenes);
      }
    }
  }

  static final List<Mutant> MUTANTS =
      List.of(
          Scene.LOOKUP.catches(
              "overlooks a lookup",
              "metadata.server.names.ShownNames",
              "ofWalk(state, query, answer)",
              "null"),
          Scene.LOOKUP.catches(
              "skips silently", "fs.behind.ChangeQueue", "batch.onSkipped(applied, losses);", ""),
          Scene.LISTING.catches(
              "has seen later files",
              "metadata.catalogue.SeenNames",
              "&& !wasUnused(row, inode)",
              ""),
          Scene.SIXTH_TREE.catches("removes the parent", SKIPPED, "if (stays)", "if (false)"),
          Scene.SIXTH_NEW_TREE.catches(
              "forgets dropped inodes",
              "metadata.catalogue.CourtesyStates",
              ".addAllDropped(courtesyState.getDroppedList())",
              ""),
          Scene.TIMES.catches(
              "keeps the old mtime",
              "replication.buffer.HeldTimes",
              "? mtime : now",
              "? mtime : mtime"),
          Scene.TIMES.catches(
              "dates names by the call",
              "metadata.catalogue.DelegationOperations",
              "if (ofReclaimer &&",
              "if (false &&"),
          Scene.COPY.catches("removes the source", SKIPPED, "|| !dropped.isEmpty()", ""),
          Scene.COPY_AND_LOOKUP.catches(
              "removes the source at once", "fs.vfs.Vfs", "behind.checkMayRemove();", ""),
          Scene.RENAME.catches(
              "renames over it", "fs.vfs.NameChanges", "checkNotSkipped(request, earlier);", ""));

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void readersStayRight(Scene scene) {
    scene.run();
  }

  @ParameterizedTest
  @FieldSource("MUTANTS")
  @Tag("long")
  void mutantIsCaught(Mutant mutant) {
    mutant.assertCaught();
  }
}
