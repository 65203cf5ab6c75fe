package io.lockstep.simulation;

import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.metadata.catalogue.Restoring;
import io.lockstep.metadata.sets.RestoreQuorum;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The hunt finds wrong rules of a restore. */
class RestoreHuntTest {

  enum Mutant {
    OPENS_ON_ANY_MEMBERS,
    IGNORES_MISSING_SETS,
    ADDS_UP_DISTANCES,
    DELETES_TEMPORARY_FILES;

    Patch patch() {
      return switch (this) {
        case OPENS_ON_ANY_MEMBERS ->
            Patch.of(
                RestoreQuorum.class,
                "unknown < newest.minReplicas()",
                "answered.size() >= newest.minReplicas()");
        case IGNORES_MISSING_SETS ->
            Patch.of(MissingSets.class, "return missing;", "return new TreeSet<>();");
        case ADDS_UP_DISTANCES ->
            Patch.of(
                Restoring.class,
                "Math.max(floor, number + numbersIn(nowNs - takenNs) + 1)",
                "number + (((nowNs - takenNs) / SECOND_NS + CLOCKS_SECONDS) << 20)");
        case DELETES_TEMPORARY_FILES ->
            Patch.of(Restoring.class, "rescueTemporaryFiles(state, namespace);", "");
      };
    }
  }

  /** Both let bytes come back that programs have seen as zeros. */
  enum LossMutant {
    FORGETS_LOSSES("bounds.put(set, nextInode)", "{}"),
    TRUSTS_FILE_THAT_IS_BACK(
        "? fileSet == set", "? fileSet == set || volume.getLostSetsList().contains(fileSet)");

    final String source;
    final String replacement;

    LossMutant(String source, String replacement) {
      this.source = source;
      this.replacement = replacement;
    }
  }

  @Test
  @Tag("soak")
  void seedWithThreeMastersPasses() {
    Seeds.of(Workload.RESTORES).and(recipe -> recipe.has(Feature.THREE_MASTERS)).assertPass(1);
  }

  @Test
  @Tag("long")
  void seedThatChecksSnapshotsPasses() {
    Seeds.with(Feature.RESTORE, Feature.SNAPSHOTS).assertPass(1);
  }

  /** In the gate, {@code RestoredBlocksTest} catches this. */
  @Tag("soak")
  @Test
  void seedsWithQuotasFindSizesWithoutBlocks() {
    Seeds.with(Feature.RESTORED_QUOTAS)
        .atMost(12)
        .showing("a recount finds")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.server.sets.RestoredObjects", "blocks.add(object);", ""));
  }

  @Tag("soak")
  @Test
  void seedsWithDeletedVolumesFindThatNoneIsHeld() {
    Seeds.with(Feature.RESTORED_DELETIONS)
        .atMost(12)
        .showing("a restored master may end")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.catalogue.Deletions", "setHeld(true)", "setHeld(false)"));
  }

  /** In the gate, {@code RestoredNamesTest} catches this. */
  @Tag("soak")
  @Test
  void seedsFindAFileThatReadsAsEmpty() {
    Seeds.with(Feature.RESTORE)
        .showing("P54")
        .assertFind(
            Patch.of(
                "io.lockstep.metadata.server.sets.NameRemoval",
                "if (files.isEmpty())",
                "if (true)"));
  }

  /** In the gate, scripted tests catch these. */
  @Tag("soak")
  @ParameterizedTest
  @CsvSource({
    "OPENS_ON_ANY_MEMBERS, 619",
    "IGNORES_MISSING_SETS, 2232",
    "ADDS_UP_DISTANCES, 1",
    "DELETES_TEMPORARY_FILES, 1"
  })
  void seedsWithRestoresFindIt(Mutant mutant, long first) {
    Seeds.of(Workload.RESTORES).from(first).assertFind(mutant, mutant.patch());
  }

  /** In the gate, {@code GivenUpSetTest} catches these. */
  @Tag("soak")
  @ParameterizedTest
  @CsvSource({"FORGETS_LOSSES, 687", "TRUSTS_FILE_THAT_IS_BACK, 1401"})
  void seedsWithAcceptedLossesFindIt(LossMutant mutant, long first) {
    Seeds.with(Feature.ACCEPTED_LOSSES)
        .from(first)
        .showing("P31 inode")
        .assertFind(mutant, Patch.of(MissingSets.class, mutant.source, mutant.replacement));
  }
}
