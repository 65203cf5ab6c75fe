package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.patch.Patch;
import io.lockstep.replication.members.Transactions;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A writer whose link loses large frames leaves its file to the other mounts (P33). */
class NarrowWriterTest {
  private static final int FRAME_BYTES = 1448;
  private static final String LARGE = "x".repeat(2 * FRAME_BYTES);

  @Test
  void writerTakesItsFileBackOnlyWhenLargeFramesPass() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      it.first.run(file -> file.append("old").fsync());
      for (StorageNode node : it.cluster.storages()) {
        it.cluster.network().narrow(it.first.mount.host(), node.host(), FRAME_BYTES);
      }
      it.first.run(file -> file.append(LARGE));
      it.pass(1);
      assertThat(it.second.content()).isEqualTo("old");

      for (int round = 0; round < 10; round++) {
        it.pass(10);
        long startNs = it.cluster.time().nowNs();
        assertThat(it.second.content()).isEqualTo("old");
        assertThat(it.cluster.time().nowNs() - startNs)
            .as("the reader's wait")
            .isLessThan(TimeUnit.SECONDS.toNanos(1));
      }

      it.cluster.network().mendAll();
      it.pass(40);
      it.first.run(SizeCase.Program::fsync);
      assertThat(it.second.content(LARGE.length())).isEqualTo("xxx");
    }
  }

  @Test
  @Tag("long")
  void probingWithASmallRequestIsCaught() {
    assertThat(
            Patch.of(Transactions.class, ".setPadding(LinkPadding.FRAME)", "")
                .assertCaughtBy(
                    () -> new NarrowWriterTest().writerTakesItsFileBackOnlyWhenLargeFramesPass()))
        .contains("the reader's wait");
  }
}
