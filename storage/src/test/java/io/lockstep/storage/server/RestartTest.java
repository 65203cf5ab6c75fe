package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.MemberMode;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.server.disk.DiskMaintenance;
import io.lockstep.storage.server.replicas.ReplicaCensus;
import io.lockstep.storage.store.GeneratedReplica;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests what a daemon does after its start instead of before it, and what it continues. */
class RestartTest extends StorageCase {
  private static final int MEBIBYTE = 1 << 20;

  private static void startInStep(TestCluster cluster) throws Exception {
    cluster.startDaemon(1);
    cluster.become(1, MemberMode.RW);
    cluster.adopt(false, 1);
  }

  private static Path file(TestCluster cluster, long inode) throws IOException {
    return new ReplicaDirectory(cluster.directory(1), new UUID(0, 0))
        .object(new ObjectKey(TestCluster.SET, inode));
  }

  private static ScrubRow scrub(TestCluster cluster, boolean start) throws Exception {
    Request.Builder request =
        Request.newBuilder().setScrubReplicas(ScrubReplicas.newBuilder().setStart(start));
    return TestCluster.ok(cluster.call(1, request)).reply().getScrubReplicas().getRows(0);
  }

  private static ScrubRow scrubToTheEnd(TestCluster cluster) throws Exception {
    scrub(cluster, true);
    Await.until("the scrub ends", () -> !scrub(cluster, false).getRunning());
    return scrub(cluster, false);
  }

  @Test
  @Tag("long")
  void countsEndExactThoughObjectsChangeMeanwhile() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      int count = ReplicaCensus.AT_ONCE_MAX + 2000;
      cluster.stopDaemon(1);
      GeneratedReplica.add(cluster.directory(1), 0, 1, count, 10);
      startInStep(cluster);
      cluster.deleteAll(count, LEASE);
      cluster.writeAll(count + 1, LEASE, 1, 0, filled(1, 13));
      cluster.clearAll(count + 1, LEASE, 1);
      assertThat(cluster.content(1, count - 1)).isEqualTo(new byte[10]);
      Await.until(
          "the scrub knows all bytes",
          () -> scrub(cluster, true).getBytesTotal() == 10L * count + 3);
    }
  }

  @Test
  void foreignFileNeverBecomesPartOfAnObject() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      Files.write(file(cluster, 1), filled(9, 100));
      cluster.writeAll(1, LEASE, 1, 0, filled(1, 10));
      assertThat(cluster.content(1, 1)).isEqualTo(filled(1, 10));
      assertThat(cluster.daemon(1).counters()).containsEntry("quarantined", 1L);
    }
  }

  @Test
  void fileThatOutlivedItsTombstoneIsDeleted() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.deleteAll(1, LEASE);
      cluster.stopDaemon(1);
      Path file = Files.write(file(cluster, 1), filled(1, 10));
      cluster.startDaemon(1);
      Await.until("the file is gone", () -> !Files.exists(file));
      assertThat(cluster.daemon(1).counters()).containsEntry("quarantined", 0L);
    }
  }

  @Test
  @Tag("long")
  void scrubGoesOnInsideAFileAndTheNextOneBeginsAtTheStart() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      long size = 256L * MEBIBYTE;
      cluster.writeAll(5, LEASE, 1, 0, filled(1, 10));
      // A scrub would skip a long hole.
      for (long at = MEBIBYTE; at < size; at += 2L * MEBIBYTE) {
        cluster.writeAll(5, LEASE, 1, at, filled(1, 1));
      }
      cluster.truncateAll(5, LEASE, 1, size);
      cluster.clearAll(5, LEASE, 1);
      cluster.stopDaemon(1);
      startInStep(cluster.with(DiskMaintenance.DEFAULT));
      Await.until(
          "the scrub has got far", () -> scrub(cluster, false).getBytesDone() > 20 * MEBIBYTE);
      cluster.stopDaemon(1);
      // Only a scrub that reads the start again finds this.
      Files.write(file(cluster, 5), filled(2, 10), StandardOpenOption.WRITE);

      startInStep(cluster.with(DiskMaintenance.NONE));
      Await.until("the scrub runs", () -> scrub(cluster, false).getRunning());
      ScrubRow resumed = scrubToTheEnd(cluster);
      assertThat(resumed.getWrongBlocks()).isZero();
      assertThat(resumed.getBytesDone()).isEqualTo(size).isEqualTo(resumed.getBytesTotal());
      assertThat(scrubToTheEnd(cluster).getWrongBlocks()).isEqualTo(1);
    }
  }

  @Test
  @Tag("long")
  void outdatedPendingMarksAreClearedPageAfterPage() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1);
      for (long inode = 1; inode <= 300; inode++) {
        TestCluster.ok(cluster.seal(1, inode, LEASE));
      }
      assertThat(cluster.marks(1, 2).getObjectsCount()).isEqualTo(300);
      cluster.stopDaemon(1);
      cluster.become(2, MemberMode.RW);
      startInStep(cluster);
      Await.until("no mark is left", () -> cluster.marks(1, 2).getObjectsCount() == 0);
    }
  }

  @Test
  void outdatedPendingMarkNeedsNoRestartToBeCleared() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1);
      TestCluster.ok(cluster.seal(1, 1, LEASE));
      assertThat(cluster.marks(1, 2).getObjectsCount()).isEqualTo(1);

      cluster.become(2, MemberMode.RW);
      cluster.adopt(false, 1);

      Await.until("no mark is left", () -> cluster.marks(1, 2).getObjectsCount() == 0);
    }
  }
}
