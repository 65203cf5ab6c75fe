package io.lockstep.simulation;

import io.lockstep.core.coverage.RareBranch;
import io.lockstep.core.patch.Patch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SnapshotModelTest {
  @Test
  @Tag("long")
  void modelSeesThatASnapshotKeepsNoSegment() {
    String wanted = "SnapshotOperations.isWanted(namespace, state, inode)";
    Patch mutant =
        Patch.of(
            "io.lockstep.metadata.server.snapshots.ObjectPreserver",
            wanted,
            wanted + " && namespace.fileOf(state, inode) == inode");

    Seeds.with(Feature.SNAPSHOTS, Feature.SEGMENTS)
        .from(1)
        .showing("P16|before its write began")
        .assertFind(mutant);
  }

  @Test
  @Tag("soak")
  void huntCopiesSmallObjectsInOneCall() {
    Seeds seeds = Seeds.with(Feature.SNAPSHOTS, Feature.CLONES).and(Recipe::copiesSmallObjects);
    seeds.assertReach(RareBranch.SMALL_COPIES_MADE);
  }
}
