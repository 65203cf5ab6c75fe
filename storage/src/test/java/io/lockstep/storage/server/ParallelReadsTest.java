package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Token;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.ReadObject;
import io.lockstep.wire.message.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests with real threads and files that reads wait for the disk beside the agent. */
class ParallelReadsTest extends StorageCase {
  private static final int SIZE = 1 << 20;
  private static final long FILE = 1;

  @Test
  void writeOvertakesReadsThatWaitForTheDisk() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, SIZE));
      // The kernel has not cached a hole that nobody has read.
      cluster.truncateAll(FILE, LEASE, 1, 1L << 40);
      ThreadPoolExecutor readers = cluster.readers(1);
      Semaphore disk = new Semaphore(0);
      for (int i = 0; i < readers.getCorePoolSize(); i++) {
        readers.execute(disk::acquireUninterruptibly);
      }
      List<CompletableFuture<TestCluster.Answer>> reads = new ArrayList<>();
      while (readers.getQueue().size() < 8) {
        assertThat(reads).as("reads on the agent").hasSizeLessThan(100);
        for (int i = 0; i < 4; i++) {
          reads.add(read(cluster, (reads.size() + 1L) << 30));
        }
        cluster.stat(1, FILE);
      }
      reads.removeIf(CompletableFuture::isDone);
      cluster.truncateAll(FILE, LEASE, 1, SIZE);
      assertThat(reads).hasSizeGreaterThanOrEqualTo(8).noneMatch(CompletableFuture::isDone);
      disk.release(readers.getCorePoolSize());
      for (CompletableFuture<TestCluster.Answer> read : reads) {
        assertThat(TestCluster.ok(read.get()).bytes()).isEmpty();
      }
    }
  }

  @Test
  @Tag("long")
  void noReadSeesHalfAWriteOrAFreedLayer() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (int round = 1; round <= 12 || cluster.readers(1).getTaskCount() < 12; round++) {
        assertThat(round).as("rounds without enough prefetches").isLessThan(100);
        Token token = new Token(5, 2L * round);
        Token next = new Token(5, 2L * round + 1);
        cluster.writeAll(FILE, token, 1, 0, filled(round, SIZE));
        cluster.clearAll(FILE, token, 1);
        SharedBlocksTest.copy(cluster, FILE, FILE + round, next);
        List<CompletableFuture<TestCluster.Answer>> reads =
            Stream.generate(() -> read(cluster, 0)).limit(6).toList();
        cluster.writeAll(FILE, next, 1, 0, filled(-round, SIZE));
        cluster.deleteAll(FILE + round, next);
        for (CompletableFuture<TestCluster.Answer> read : reads) {
          assertThat(TestCluster.ok(read.get()).bytes())
              .isIn(filled(round, SIZE), filled(-round, SIZE));
        }
        cluster.clearAll(FILE, next, 1);
      }
    }
  }

  private static CompletableFuture<TestCluster.Answer> read(TestCluster cluster, long offset) {
    ReadObject.Builder read =
        ReadObject.newBuilder().setContext(cluster.context(FILE, Token.NONE, 0));
    return cluster.async(
        1,
        Request.newBuilder().setReadObject(read.setOffset(offset).setLength(SIZE)),
        Payload.EMPTY);
  }
}
