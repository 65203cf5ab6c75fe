package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.MissingSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.GiveUpSets;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * After a restore, both sets of a large file are given up. They return one by one, before or after
 * further restores (P31).
 */
class GivenUpSetTest {
  private static final int PIECES = 8;

  @Test
  @Tag("long")
  void fileThatWasUsedWithoutItsSegmentsStaysAsItWas() {
    try (Scene scene = new Scene()) {
      List<String> used = scene.useWithoutOther();

      scene.bringBack(scene.other);
      assertThat(scene.pieces()).as("the file after the return").isEqualTo(used);
      assertThat(scene.names()).contains("lost+found");
    }
  }

  @Test
  @Tag("long")
  void segmentsInTheSetOfTheFirstPieceReturnWithIt() {
    try (Scene scene = new Scene()) {
      assertThat(scene.useWithoutOther().subList(1, PIECES)).as("its own segments").contains("x");
    }
  }

  @Test
  @Tag("long")
  void laterRestoresBringNoOldBytesBack() {
    try (Scene scene = new Scene()) {
      scene.useWithoutOther();
      long gap = scene.pieces().indexOf(".") * (long) Limits.BLOCK_BYTES;
      scene.it.first.run(file -> file.write(gap, "y").fsync());
      List<String> used = scene.pieces();
      assertThat(used).contains("y", ".");

      scene.restore(scene.backUp());
      scene.restore(scene.backUp());
      scene.bringBack(scene.other);
      assertThat(scene.pieces()).as("the file after later restores").isEqualTo(used);
      assertThat(scene.names()).contains("lost+found");
    }
  }

  @Test
  @Tag("long")
  void laterRestoreKeepsWhatTheSetHasGotSinceItsReturn() {
    try (Scene scene = new Scene()) {
      scene.useWithoutOther();
      Runnable backup = scene.backUp();
      scene.bringBack(scene.other);
      scene.grow();

      scene.restore(backup);
      assertThat(scene.pieces()).as("the file with new segments").isEqualTo(scene.written);
    }
  }

  @Test
  @Tag("long")
  void laterRestoreMayMeetTheSetsInAnotherOrder() {
    try (Scene scene = new Scene()) {
      Runnable backup = scene.backUp();
      List<String> used = scene.useWithoutOther();

      scene.ofFirstPiece.kill(false);
      scene.restore(backup);
      scene.acceptLoss();
      scene.bringBack(scene.other);
      scene.bringBack(scene.ofFirstPiece);
      assertThat(scene.pieces()).as("the file after another order").isEqualTo(used);
    }
  }

  @Test
  @Tag("long")
  void segmentThatIsAddedWhileItsSetReturnsKeepsItsWrite() {
    try (Scene scene = new Scene()) {
      long gap = scene.useWithoutOther().indexOf(".") * (long) Limits.BLOCK_BYTES;
      // So the returning set is the best place for a segment.
      scene.ofFirstPiece.disk().foreignShare(1);
      Delays.Delay comparison =
          scene.delays.delay(
              (to, request) -> request.hasListObjects() || request.hasEnsureReplica());
      scene.other.start();
      scene.it.pass(8);
      scene.it.first.start(file -> file.write(gap, "y").fsync());
      scene.it.pass(7);
      scene.ofFirstPiece.disk().foreignShare(0);
      scene.delays.end(comparison, scene.it);
      assertThat(scene.it.first.await()).isEqualTo(ErrorCode.OK);
      scene.it.pass(20);

      assertThat(scene.it.second.content(gap)).as("the early segment").startsWith("y");
    }
  }

  @Test
  @Tag("long")
  void droppingASegmentBeforeItsFirstWriteIsCaught() {
    String caught =
        Patch.of(
                "io.lockstep.metadata.server.sets.GoneObjects",
                "known.getSegment() && known.getSize() == 0",
                "false")
            .assertCaughtBy(
                () -> new GivenUpSetTest().segmentThatIsAddedWhileItsSetReturnsKeepsItsWrite());
    assertThat(caught).contains("the early segment");
  }

  @Test
  @Tag("long")
  void wrongVerdictsAreCaught() {
    assertThat(
            Patch.of(MissingSets.class, "? fileSet == set", "? true")
                .assertCaughtBy(
                    () -> new GivenUpSetTest().fileThatWasUsedWithoutItsSegmentsStaysAsItWas()))
        .contains("the file after the return");
    assertThat(
            Patch.of(MissingSets.class, "? fileSet == set", "? false")
                .assertCaughtBy(
                    () -> new GivenUpSetTest().segmentsInTheSetOfTheFirstPieceReturnWithIt()))
        .contains("its own segments");
  }

  @Test
  @Tag("long")
  void wrongLaterRestoresAreCaught() {
    for (String forgotten :
        List.of("bounds.put(set, nextInode)", "bounds.put(loss.getSet(), loss.getBelowInode())")) {
      assertThat(
              Patch.of(MissingSets.class, forgotten, "{}")
                  .assertCaughtBy(() -> new GivenUpSetTest().laterRestoresBringNoOldBytesBack()))
          .contains("the file after later restores");
    }
    assertThat(
            Patch.of(MissingSets.class, "item.getInode() < loss.getBelowInode()", "true")
                .assertCaughtBy(
                    () -> new GivenUpSetTest().laterRestoreKeepsWhatTheSetHasGotSinceItsReturn()))
        .contains("the file with new segments");
    assertThat(
            Patch.of(MissingSets.class, "catalogue.level() >= FeatureLevel.SIXTH", "false")
                .assertCaughtBy(
                    () -> new GivenUpSetTest().laterRestoreMayMeetTheSetsInAnotherOrder()))
        .contains("the file after another order");
  }

  private static final class Scene implements AutoCloseable {
    final Delays delays = new Delays();
    final SizeCase it;
    final StorageNode ofFirstPiece;
    final StorageNode other;
    final List<String> written;

    Scene() {
      Variants variants = Variants.production().withTinySets().withSegments(Limits.BLOCK_BYTES);
      variants.withPeers((role, peers) -> delays.delaying(peers));
      it = new SizeCase(1, 2, 1, variants);
      // The backup knows both sets, but none of the file's later segments.
      grow();
      it.first.run(file -> file.truncate(1).fsync());
      it.pass(12);
      long backup = it.cluster.masters().appliedIndex();
      grow();
      written = pieces();

      ofFirstPiece =
          it.cluster.members(it.cluster.masters().config(it.first.stat().getSet())).get(0);
      other = it.cluster.storages().stream().filter(node -> node != ofFirstPiece).findAny().get();
      it.cluster.storages().forEach(node -> node.kill(false));
      it.restore(backup);
      acceptLoss();
    }

    void acceptLoss() {
      order(Request.newBuilder().setGiveUpSets(GiveUpSets.newBuilder().setName(Cluster.VOLUME)));
    }

    void order(Request.Builder request) {
      CompletableFuture<Reply> answer = it.order(request);
      it.pass(1);
      assertThat(answer).isCompletedWithValueMatching(Replies::isOk);
    }

    Runnable backUp() {
      return it.cluster.masters().backUp();
    }

    void restore(Runnable backup) {
      it.pass(12);
      backup.run();
      it.pass(20);
    }

    List<String> useWithoutOther() {
      bringBack(ofFirstPiece);
      List<String> used = pieces();
      assertThat(used).as("the file without one set").startsWith("x").isNotEqualTo(written);
      return used;
    }

    void grow() {
      for (long piece = 0; piece < PIECES; piece++) {
        long offset = piece * Limits.BLOCK_BYTES;
        it.first.run(file -> file.write(offset, "x").fsync());
        it.pass(2);
      }
    }

    void bringBack(StorageNode daemon) {
      daemon.start();
      it.pass(20);
    }

    /** The first byte of each piece, as another mount reads it. */
    List<String> pieces() {
      return LongStream.range(0, PIECES)
          .mapToObj(piece -> it.second.content(piece * Limits.BLOCK_BYTES))
          .map(bytes -> bytes.isEmpty() ? "" : bytes.substring(0, 1))
          .toList();
    }

    List<String> names() {
      List<String> names = new ArrayList<>();
      it.second.run(
          file -> names.addAll(BehindCase.list(file.mount, file.mount.vfs().options().root())));
      return names;
    }

    @Override
    public void close() {
      it.close();
    }
  }
}
