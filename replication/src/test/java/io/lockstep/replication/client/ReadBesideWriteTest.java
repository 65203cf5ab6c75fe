package io.lockstep.replication.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.replication.pages.CoherenceRules;
import io.lockstep.replication.pages.WaitingRequests;
import io.lockstep.replication.pages.WritesUnderWay;
import io.lockstep.replication.session.RealTime;
import io.lockstep.replication.session.ReplicationOptions;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Durability;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reads that come while a write of the same mount is with the members, on threads of their own. */
@Timeout(600)
class ReadBesideWriteTest {
  private static final int PAGE = Limits.BLOCK_BYTES;

  private final RealTime time = new RealTime();
  private final FakeCluster cluster = new FakeCluster(time);
  private final ExecutorService threads = Executors.newFixedThreadPool(2);
  private final CompletableFuture<Void> gate = new CompletableFuture<>();
  private Future<?> write;

  @AfterEach
  void close() {
    gate.complete(null);
    threads.shutdownNow();
    cluster.mounts.forEach(mount -> mount.client.close());
    time.close();
  }

  /** A file of two pages of ones, the first of which is being overwritten with twos. */
  private InodeContent beingWritten(EagerLockHooks seam) throws Outcome {
    InodeContent file =
        ((OpenContent) cluster.mount(ReplicationOptions.DEFAULT, seam).open(ClientCase.INODE))
            .enter();
    Descriptor direct = file.newDescriptor(true);
    file.write(0, filled(1, 2 * PAGE), Durability.RECEIVED, direct);
    time.execute(() -> cluster.members.forEach(member -> member.writesWaitFor = gate));
    write = threads.submit(() -> file.write(0, filled(2, 100), Durability.RECEIVED, direct));
    WritesUnderWay writes = file.file().pages().writes();
    Await.until("the write is under way", () -> writes.unwatch(writes.watch(0, 1)) != null);
    return file;
  }

  private static ByteBuffer filled(int value, int size) {
    ByteBuffer bytes = ByteBuffer.allocate(size);
    while (bytes.hasRemaining()) {
      bytes.put((byte) value);
    }
    return bytes.flip();
  }

  private static int byteAt(FileContent file, long offset) throws Outcome {
    ByteBuffer target = ByteBuffer.allocate(1);
    assertThat(file.read(offset, target)).isEqualTo(1);
    return target.get(0);
  }

  @Test
  void readOfAPageThatIsBeingWrittenIsAnsweredAfterTheWrite() throws Exception {
    InodeContent file = beingWritten(EagerLockHooks.PRODUCTION);
    Future<Integer> read = threads.submit(() -> byteAt(file, 10));
    Await.until(
        "the read waits", () -> !file.file().pages().waiters().snapshot().reads().isEmpty());
    assertThat(read.isDone()).isFalse();
    gate.complete(null);
    assertThat(read.get()).isEqualTo(2);
    write.get();
    assertThat(file.file().pages().waiters().snapshot()).isEqualTo(WaitingRequests.NONE);
  }

  @Test
  void readThatAWriteOvertakesIsRepeated() throws Exception {
    CompletableFuture<Void> fetched = new CompletableFuture<>();
    CompletableFuture<Void> written = new CompletableFuture<>();
    CoherenceRules slow =
        new CoherenceRules() {
          @Override
          public boolean mayAnswer(long begun, long now) {
            fetched.complete(null);
            written.join();
            return super.mayAnswer(begun, now);
          }
        };
    InodeContent file = beingWritten(hooks(slow));
    Future<Integer> read = threads.submit(() -> byteAt(file, 10));
    fetched.get();
    gate.complete(null);
    write.get();
    written.complete(null);
    assertThat(read.get()).isEqualTo(2);
  }

  static EagerLockHooks hooks(CoherenceRules rules) {
    return new EagerLockHooks() {
      @Override
      public CoherenceRules coherence() {
        return rules;
      }
    };
  }

  @Test
  void readOfAnotherPageDoesNotWait() throws Exception {
    InodeContent file = beingWritten(EagerLockHooks.PRODUCTION);
    assertThat(byteAt(file, PAGE)).isEqualTo(1);
    assertThat(write.isDone()).isFalse();
  }

  /** What the kernel would keep in a page of which the write has long returned. */
  @Test
  void mutantThatDoesNotWaitAnswersWithWhatWasThereBefore() throws Exception {
    CoherenceRules hasty =
        new CoherenceRules() {
          @Override
          public boolean mustWaitForWrites() {
            return false;
          }
        };
    InodeContent file = beingWritten(hooks(hasty));
    assertThat(byteAt(file, 10)).isEqualTo(1);
    assertThat(write.isDone()).isFalse();
  }
}
