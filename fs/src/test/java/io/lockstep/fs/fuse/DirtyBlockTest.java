package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.patch.Patch;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class DirtyBlockTest {
  private final ByteBuffer notes = ByteBuffer.allocate(DirtyBlock.NOTES_BYTES);

  /** The blocks that are dirty, or whose WRITE is not answered. The kernel may lock those. */
  private final Deque<Long> unanswered = new ArrayDeque<>();

  private DirtyBlock newProcess() {
    return new DirtyBlock(
        notes,
        offset -> {
          assertThat(unanswered).doesNotContain(offset);
          assertThat(offset).isBetween(0L, DirtyBlock.DEVICE_BYTES - LoopDevice.BLOCK_BYTES);
          unanswered.add(offset);
        });
  }

  @Test
  void changesDuringASyncWriteNoBlockThatWaitsForAnAnswer() {
    DirtyBlock block = newProcess();
    block.dirty();
    for (int round = 1; round <= 200; round++) {
      block.onWrite(unanswered.getFirst());
      block.dirty();
      if (round % 7 < 2) {
        block = newProcess();
        block.onWrite(unanswered.getFirst());
      }
      block.dirty();
      unanswered.removeFirst();
      assertThat(unanswered)
          .as("the blocks that the next sync finds")
          .hasSize(round % 7 < 2 ? 2 : 1);
    }
  }

  @Test
  @Tag("long")
  void mutantsAreCaught() {
    Patch.Scenario scene =
        () -> new DirtyBlockTest().changesDuringASyncWriteNoBlockThatWaitsForAnAnswer();
    Patch.of(DirtyBlock.class, "number % RING * SPACING_BYTES", "0").assertCaughtBy(scene);
    Patch.of(DirtyBlock.class, "notes.putLong(0, next);", "").assertCaughtBy(scene);
    Patch.of(DirtyBlock.class, "offset == offsetOf(last)", "true").assertCaughtBy(scene);
    Patch.of(DirtyBlock.class, "written = last;", "").assertCaughtBy(scene);
  }

  @Test
  void writeThatOvertakesItsChangeLeavesTheBlockClean() {
    DirtyBlock[] block = new DirtyBlock[1];
    block[0] = new DirtyBlock(notes, offset -> block[0].onWrite(offset));
    block[0].dirty();
    assertThat(block[0].isDirty()).isFalse();
  }

  @Test
  void failedSyncIsAnsweredWhileAReaderHasLockedTheNextBlock() {
    CompletableFuture<Void> answered = new CompletableFuture<>();
    DirtyBlock block = new DirtyBlock(notes, _ -> Await.join(answered));
    block.dirtyBeforeAnswer();
    assertThat(block.isDirty()).isFalse();

    answered.complete(null);
    Await.until("the next sync finds the block dirty", block::isDirty);
  }
}
