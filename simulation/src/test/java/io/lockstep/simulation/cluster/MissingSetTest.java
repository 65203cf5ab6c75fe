package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.MissingSets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A large file grows into a set that is newer than the backup, and away at the restore (P31). */
class MissingSetTest {
  private static final int PIECES = 6;

  @Test
  void fileFailsUntilTheSetIsBack() {
    try (SizeCase it =
        new SizeCase(
            1, 2, 1, Variants.production().withTinySets().withSegments(Limits.BLOCK_BYTES))) {
      it.first.run(file -> file.append("x").fsync());
      long backup = it.cluster.masters().appliedIndex();
      assertThat(it.cluster.masters().configs()).hasSize(1);
      List<StorageNode> away = new ArrayList<>(it.cluster.storages());
      away.removeAll(it.cluster.members(it.cluster.masters().config()));
      for (long piece = 1; piece < PIECES; piece++) {
        long offset = piece * Limits.BLOCK_BYTES;
        it.first.run(file -> file.write(offset, "x").fsync());
        it.pass(2);
      }
      away.forEach(node -> node.kill(false));
      it.restore(backup);

      it.second.start(file -> file.read(0, PIECES * Limits.BLOCK_BYTES));
      assertThat(it.second.await()).isEqualTo(ErrorCode.IO_ERROR);
      away.forEach(StorageNode::start);
      it.pass(5);
      for (long piece = 0; piece < PIECES; piece++) {
        assertThat(it.second.content(piece * Limits.BLOCK_BYTES)).startsWith("x");
      }
    }
  }

  @Test
  @Tag("long")
  void ignoringTheSetIsCaught() {
    Patch.of(MissingSets.class, "return missing;", "return new TreeSet<>();")
        .assertCaughtBy(() -> new MissingSetTest().fileFailsUntilTheSetIsBack());
  }
}
