package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The master keeps deleted files for a mount that is away, but no half copy (P15, P32). */
class ReapingBesideCourtesyStateTest {
  @Test
  @Tag("long")
  void halfCopyIsDeletedWhileAMountIsAway() {
    loseTheLeaderDuringACopy();
    Patch bug =
        Patch.of(
            "io.lockstep.metadata.server.names.Reaper",
            "namespace.isHalfCopy(state, inode)",
            "false");
    assertThat(bug.assertCaughtBy(ReapingBesideCourtesyStateTest::loseTheLeaderDuringACopy))
        .contains("the half copy is left");
  }

  private static void loseTheLeaderDuringACopy() {
    try (ReturnStage it = new ReturnStage() {}) {
      long handle = it.open(it.other, "file");
      it.run(it.other, () -> Applications.write(it.other, handle, "old"));
      it.expire();
      it.order(
          Request.newBuilder()
              .setCreateSnapshot(
                  CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s")));
      List<Long> copies = new ArrayList<>();
      it.swallowed =
          request -> request.hasSettleObject() && copies.add(request.getSettleObject().getInode());
      Applications writer = new Applications(it.cluster);
      writer.on(it.other, () -> Applications.write(it.other, handle, "new"));
      it.cluster.await("a copy for the snapshot", 5, () -> !copies.isEmpty());
      assertThat(isHalfCopy(it, copies.get(0))).isTrue();
      it.swallowed = request -> false;
      // The next leader cannot know which files the absent mount has open.
      it.restartMaster(0);
      it.pass(10);

      assertThat(writer.codes()).containsExactly(ErrorCode.OK);
      assertThat(it.cluster.masters().catalogue(Catalogue::courtesyStates)).hasSize(1);
      assertThat(isHalfCopy(it, copies.get(0))).as("the half copy is left").isFalse();
    }
  }

  private static boolean isHalfCopy(ReturnStage it, long object) {
    return it.cluster.masters().read(state -> new Namespace().isHalfCopy(state, object));
  }
}
