package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.server.TestCluster.Answer;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.DeleteReplica;
import io.lockstep.wire.message.EnsureReplica;
import io.lockstep.wire.message.Request;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests creations of replicas that meet each other, and a disk that is slow with one of them. */
class CreationsTest extends StorageCase {
  private static final int ROUNDS = Integer.getInteger("creations", 10);
  private static final long SLOW = 0x510;

  private static Request.Builder ensure(TestCluster cluster, long set) {
    return Request.newBuilder()
        .setEnsureReplica(
            EnsureReplica.newBuilder()
                .setSet(set)
                .setVolume(1)
                .setConfig(cluster.config().toBuilder().setSet(set)));
  }

  @Test
  @Timeout(1_200)
  @Tag("long")
  void twoCreationsOfOneNameMakeOneReplica() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      for (int round = 0; round < ROUNDS; round++) {
        long set = 1000L + round % 3;
        CompletableFuture<Answer> first = cluster.async(1, ensure(cluster, set), Payload.EMPTY);
        CompletableFuture<Answer> second = cluster.async(1, ensure(cluster, set), Payload.EMPTY);
        ok(Await.result(first));
        ok(Await.result(second));
        ok(
            cluster.call(
                1, Request.newBuilder().setDeleteReplica(DeleteReplica.newBuilder().setSet(set))));
      }
      assertThat(cluster.daemon(1).counters().get("quarantined")).isZero();
      assertThat(cluster.directory(1).resolve("quarantine")).isEmptyDirectory();
    }
  }

  /** Waits with one creation until the test lets it go on. Guarded by its latches. */
  private static final class SlowDisk extends ReplicaRules {
    final CountDownLatch begun = new CountDownLatch(1);
    final CountDownLatch released = new CountDownLatch(1);

    @Override
    protected void onCreate(Path directory) {
      if (directory.endsWith(ReplicaDirectory.hex(SLOW))) {
        begun.countDown();
        try {
          released.await();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }
    }
  }

  @Test
  void slowCreationHoldsUpNobodyElse() throws Exception {
    SlowDisk disk = new SlowDisk();
    try (TestCluster cluster = new TestCluster(root, 1).with(disk).start()) {
      CompletableFuture<Answer> slow = cluster.async(1, ensure(cluster, SLOW), Payload.EMPTY);
      disk.begun.await();
      try {
        ok(cluster.call(1, ensure(cluster, SLOW + 1)));
        cluster.writeAll(1, LEASE, 1, 0, filled(1, 5_000));
        cluster.clearAll(1, LEASE, 1);
        ok(cluster.read(1, 1, 0, 5_000));
        assertThat(slow).isNotDone();
      } finally {
        disk.released.countDown();
      }
      ok(Await.result(slow));
    }
  }
}
