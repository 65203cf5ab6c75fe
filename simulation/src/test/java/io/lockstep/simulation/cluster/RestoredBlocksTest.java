package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.wire.message.ListVolumes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** After a restore, files count against quotas by their blocks, as before it (P54). */
class RestoredBlocksTest {
  private static final int BLOCK = Limits.BLOCK_BYTES;

  @ParameterizedTest
  @ValueSource(ints = {FeatureLevel.SIXTH, FeatureLevel.HIGHEST})
  void changedFileCountsAsBefore(int level) {
    try (SizeCase it = new SizeCase(1, 3, Variants.production().withFirstLevel(level))) {
      it.first.run(file -> file.append("old").fsync());
      it.pass(12);
      long backup = it.cluster.masters().appliedIndex();
      it.first.run(file -> file.append("new").fsync());
      it.first.run(file -> file.files().allocate(file.handle(), BLOCK, BLOCK, true, false, false));
      it.pass(12);
      assertThat(chargedBytes(it)).isEqualTo(2 * BLOCK);

      it.restore(backup);

      assertThat(chargedBytes(it)).as("the bytes after the restore").isEqualTo(2 * BLOCK);
      assertThat(it.second.stat().getAllocated()).isEqualTo(2 * BLOCK);
    }
  }

  @Test
  @Tag("long")
  void sizeWithoutBlocksIsCaught() {
    assertThat(
            Patch.of("io.lockstep.metadata.server.sets.RestoredObjects", "blocks.add(object);", "")
                .assertCaughtBy(
                    () -> new RestoredBlocksTest().changedFileCountsAsBefore(FeatureLevel.HIGHEST)))
        .contains("the bytes after the restore");
  }

  private static long chargedBytes(SizeCase it) {
    CompletableFuture<Reply> answer =
        it.order(Request.newBuilder().setListVolumes(ListVolumes.getDefaultInstance()));
    it.cluster.await("the volumes", 60, answer::isDone);
    return answer.join().getListVolumes().getVolumes(0).getChargedBytes();
  }
}
