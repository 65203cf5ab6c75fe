package io.lockstep.simulation.cluster;

import static io.lockstep.simulation.cluster.ImageCase.BLOCK;
import static io.lockstep.simulation.cluster.ImageCase.IMAGE;
import static io.lockstep.simulation.cluster.ImageCase.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.heal.HealRules;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** A heal reuses the blocks of a snapshot's copy, and loses power before it has compared them. */
class BrokenBlockReuseTest {
  @Test
  void copyKnowsThatItMustNotBeKept() {
    assertThat(isMarkedAfterTheRestart(Variants.production())).isTrue();
  }

  @Test
  void forgettingTheSharedRangeIsCaught() {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean notesMissedSyncs() {
            return false;
          }
        };
    assertThat(isMarkedAfterTheRestart(Variants.production().with(mutant))).isFalse();
  }

  private static boolean isMarkedAfterTheRestart(Variants variants) {
    try (ImageCase image = new ImageCase(variants, MIB)) {
      image.write(IMAGE, 0, MIB, true);
      image.storage(3).kill(false);
      image.pass(5);
      snapshot(image);
      image.write(IMAGE, 0, BLOCK, true);
      image.pass(3);
      AtomicLong recipient = new AtomicLong();
      image.refuse((host, request) -> {
        recipient.compareAndSet(0, request.getListSharedBlocks().getInode());
        return request.hasHashObject() && request.getHashObject().getInode() == recipient.get();
      });
      image.storage(3).start();
      image.cluster.await("a comparison after a shared range", 20, () -> image.refusals() > 0);
      boolean marked = isMarkedAfterAPowerCut(image, recipient.get());

      AtomicBoolean compared = new AtomicBoolean();
      image.refuse((host, request) -> {
        compared.compareAndSet(false, request.hasHashObject());
        return compared.get() && request.hasListMarks();
      });
      image.pass(10);
      assertThat(isMarkedAfterAPowerCut(image, recipient.get())).as("once it is whole").isFalse();

      image.refuseNothing();
      assertThat(image.endsEqual()).isTrue();
      return marked;
    }
  }

  private static boolean isMarkedAfterAPowerCut(ImageCase image, long inode) {
    image.storage(3).kill(true);
    image.refuse((host, request) -> request.hasListMarks());
    image.storage(3).start();
    image.pass(3);
    return image.state(3, inode).getPendingCount() > 0;
  }

  private static void snapshot(ImageCase image) {
    CreateSnapshot.Builder create =
        CreateSnapshot.newBuilder().setVolume(Cluster.VOLUME).setName("s");
    CompletableFuture<Reply> made = new CompletableFuture<>();
    image.cluster.ask(
        image.cluster.masters().leaderAddress(),
        Request.newBuilder().setCreateSnapshot(create).build(),
        reply -> made.complete(reply));
    image.pass(5);
    assertThat(made).isCompletedWithValueMatching(Replies::isOk);
  }
}
