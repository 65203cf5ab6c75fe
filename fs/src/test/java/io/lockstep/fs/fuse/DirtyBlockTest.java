package io.lockstep.fs.fuse;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Here the kernel keeps the block locked until its WRITE is answered, as when it moves it. */
class DirtyBlockTest {
  private final CompletableFuture<Void> answered = new CompletableFuture<>();
  private final AtomicInteger writes = new AtomicInteger();
  private final DirtyBlock block =
      new DirtyBlock(
          ByteBuffer.allocate(DirtyBlock.NOTES_BYTES),
          () -> {
            writes.incrementAndGet();
            Await.join(answered);
          });

  @Test
  void failedSyncIsAnsweredWhileTheBlockIsLocked() {
    block.onWrite(2);
    block.dirtyBeforeAnswer();
    assertThat(block.isDirty()).isFalse();

    answered.complete(null);
    Await.until("the next sync finds the block dirty", block::isDirty);
  }

  @Test
  void changeThatWaitsForTheBlockHoldsUpNoWrite() {
    CompletableFuture<Void> change = CompletableFuture.runAsync(block::dirty);
    Await.until("the change waits", () -> writes.get() == 1);

    block.onWrite(2);
    assertThat(change).isNotDone();
    answered.complete(null);
    Await.join(change);

    assertThat(block.isDirty()).as("that WRITE may have cleaned it").isFalse();
    block.dirty();
    block.dirty();
    assertThat(writes).hasValue(2);
  }
}
