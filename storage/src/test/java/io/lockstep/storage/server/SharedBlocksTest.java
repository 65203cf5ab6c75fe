package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Range;
import io.lockstep.core.Token;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that objects which share blocks look like any others to mounts, master and members. */
class SharedBlocksTest extends StorageCase {
  private static final int SIZE = 1_000_000;
  private static final long FILE = 1;
  private static final long KEPT = 2;
  private static final Token LATER = new Token(5, 3);

  static void copy(TestCluster cluster, long from, long to, Token token) throws Exception {
    for (int member : cluster.writers()) {
      Request.Builder request = settle(cluster, to, token, member);
      request.getSettleObjectBuilder().setFromInode(from);
      ok(cluster.call(member, request));
    }
  }

  private static void writeAndKeep(TestCluster cluster) throws Exception {
    cluster.writeAll(FILE, LEASE, 1, 0, filled(1, SIZE));
    cluster.clearAll(FILE, LEASE, 1);
    copy(cluster, FILE, KEPT, NEXT);
  }

  private static Path head(TestCluster cluster) {
    Path replica = cluster.directory(1).resolve("replicas/" + ReplicaDirectory.hex(SET));
    return replica.resolve("objects/01/" + ReplicaDirectory.hex(FILE) + ".0");
  }

  private static void restartWithFullDisk(TestCluster cluster) throws Exception {
    cluster.stopDaemon(1);
    cluster.reserve(Long.MAX_VALUE / 4);
    cluster.startDaemon(1);
    cluster.become(1, MemberMode.RW);
    cluster.adopt(false, 1);
  }

  private static Path onlyLayer(TestCluster cluster, int member) throws IOException {
    Path replica = cluster.directory(member).resolve("replicas/" + ReplicaDirectory.hex(SET));
    List<Path> layers = DurableFiles.list(DurableFiles.list(replica.resolve("layers")).get(0));
    assertThat(layers).hasSize(1);
    return layers.get(0);
  }

  @Test
  void objectBecomesACopyOfItsOwnCopy() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(FILE, LATER, 1, 500_000, filled(2, SIZE));
      copy(cluster, KEPT, FILE, new Token(5, 4));
      assertThat(cluster.content(1, FILE)).isEqualTo(filled(1, SIZE));
      assertThat(cluster.daemon(1).counters()).containsEntry("healed_bytes", 0L);
    }
  }

  @Test
  void objectOfAnotherFamilyGetsTheBytes() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(3, LEASE, 1, 0, filled(3, 700_000));
      copy(cluster, 3, FILE, LATER);
      assertThat(cluster.content(1, FILE)).isEqualTo(filled(3, 700_000));
      assertThat(cluster.content(1, KEPT)).isEqualTo(filled(1, SIZE));
    }
  }

  @Test
  void copyInRangesHasTheChecksumsOfAllOfThem() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, SIZE));
      for (int offset : new int[] {0, 1 << 19}) {
        Request.Builder range = settle(cluster, KEPT, NEXT, 1);
        range.getSettleObjectBuilder().setFromInode(FILE).setOffset(offset).setLength(1 << 19);
        ok(cluster.call(1, range));
      }
      Files.write(onlyLayer(cluster, 1), filled(9, SIZE));
      assertThat(cluster.read(1, KEPT, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
    }
  }

  @Test
  void hugeObjectIsSharedWholeWithItsChecksumsByOneRequest() throws Exception {
    long far = 500L << 30;
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 100));
      cluster.writeAll(FILE, LEASE, 1, far, filled(1, 100));
      Request.Builder first = settle(cluster, KEPT, NEXT, 1);
      first.getSettleObjectBuilder().setFromInode(FILE).setLength(1 << 20).setMayShareWhole(true);
      assertThat(ok(cluster.call(1, first)).reply().getObjectState().getSharedWhole()).isTrue();

      cluster.writeAll(FILE, LATER, 1, far, filled(2, 100));
      cluster.clearAll(FILE, LATER, 1);
      assertThat(ok(cluster.read(1, KEPT, far, 100)).bytes()).isEqualTo(filled(1, 100));
      assertThat(ok(cluster.read(1, FILE, far, 100)).bytes()).isEqualTo(filled(2, 100));
      Files.write(onlyLayer(cluster, 1), filled(9, 100), StandardOpenOption.WRITE);
      assertThat(cluster.read(1, KEPT, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
    }
  }

  @Test
  @Tag("long")
  void blocksOfADeletedCopyAreFreedInTheBackground() throws Exception {
    Range overwritten = new Range(0, 8192);
    CompletableFuture<Path> freed = new CompletableFuture<>();
    LayerRules watching =
        new LayerRules() {
          @Override
          public void free(Path file, List<Range> ranges) {
            if (ranges.contains(overwritten)) {
              freed.complete(file);
            }
          }
        };
    try (TestCluster cluster = new TestCluster(root, 1).with(watching).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(FILE, LATER, 1, 0, filled(2, 8192));
      cluster.clearAll(FILE, LATER, 1);
      cluster.deleteAll(KEPT, LATER);
      assertThat(freed.get()).isEqualTo(onlyLayer(cluster, 1));
    }
  }

  @Test
  void orderlyStopKeepsWritesThatWereNotSynced() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(FILE, LATER, 1, 0, filled(2, SIZE));
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.content(1, FILE)).isEqualTo(filled(2, SIZE));
      assertThat(cluster.content(1, KEPT)).isEqualTo(filled(1, SIZE));
    }
  }

  @Test
  void objectsOfALostLayerAreCopiedFromAnotherMember() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      writeAndKeep(cluster);
      Files.delete(onlyLayer(cluster, 1));
      for (long inode : new long[] {FILE, KEPT}) {
        assertThat(cluster.read(1, inode, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
        Await.until(
            "the object is restored",
            () -> cluster.read(1, inode, 0, 1).code() != ErrorCode.CORRUPT);
        assertThat(cluster.content(1, inode)).isEqualTo(filled(1, SIZE));
      }
    }
  }

  @Test
  void healBeginsAnObjectWithALostLayerAnew() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      writeAndKeep(cluster);
      cluster.stopDaemon(3);
      Files.delete(onlyLayer(cluster, 3));
      cluster.become(3, MemberMode.ERR);
      cluster.adopt(false, 1, 2);
      cluster.writeAll(FILE, LATER, 1, 5, filled(2, 100));
      cluster.startDaemon(3);
      cluster.become(3, MemberMode.WO);
      cluster.adopt(false, 1, 2, 3);
      cluster.adopt(true, 3);
      cluster.awaitHealed();
      assertThat(cluster.content(3, FILE)).isEqualTo(cluster.content(1, FILE));
    }
  }

  @Test
  void syncThatBeginsDuringAStopLosesNoWrite() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(FILE, LATER, 1, SIZE, filled(1, SIZE));
      cluster.stopIo(1);
      assertThat(cluster.sync(1, FILE).reply().toString())
          .contains("code: " + ErrorCode.CLOSING.number());
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.content(1, FILE)).isEqualTo(filled(1, 2 * SIZE));
    }
  }

  @Test
  void nextRunKnowsOfASyncThatFailedDuringTheStop() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      cluster.writeAll(FILE, LATER, 1, 0, filled(2, 100));
      // The sync of a new file opens its directory.
      Path directory = head(cluster).getParent();
      Path away = Files.move(directory, root.resolve("away"));
      cluster.stopDaemon(1);
      Files.move(away, directory);
      cluster.startDaemon(1);
      assertThat(cluster.marks(1, 0).getObjects(0).getHalfRepaired()).isTrue();
    }
  }

  @Test
  void newRunConfirmsNoSyncAtTheEpochOfTheOldOne() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.writeAll(FILE, LATER, 1, 0, filled(2, 100));
      cluster.stopDaemon(1);
      cluster.startDaemon(1);
      assertThat(cluster.sync(1, FILE).reply().toString())
          .contains("code: " + ErrorCode.BUSY.number());
    }
  }

  @Test
  void fullDiskSharesNothing() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      restartWithFullDisk(cluster);
      Request.Builder request = settle(cluster, 3, LATER, 1);
      request.getSettleObjectBuilder().setFromInode(FILE);
      assertThat(cluster.call(1, request).code()).isEqualTo(ErrorCode.NO_SPACE);
    }
  }

  @Test
  void restoreOnAFullDiskFailsAndLeavesNoFile() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      writeAndKeep(cluster);
      restartWithFullDisk(cluster);
      Files.delete(onlyLayer(cluster, 1));
      Path rest = Files.createFile(Path.of(head(cluster) + ".restored"));
      assertThat(cluster.read(1, FILE, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
      Await.until("the file is removed", () -> !Files.exists(rest));
      assertThat(cluster.read(1, FILE, 0, 1).code()).isEqualTo(ErrorCode.CORRUPT);
    }
  }

  @Test
  void layersThatNoObjectUsesGoToQuarantine() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 1).start()) {
      writeAndKeep(cluster);
      cluster.stopDaemon(1);
      Path layer = onlyLayer(cluster, 1);
      Path family =
          Files.createDirectory(layer.getParent().resolveSibling(ReplicaDirectory.hex(9)));
      Files.copy(layer, family.resolve(layer.getFileName()));
      cluster.startDaemon(1);
      Await.until("the family is gone", () -> !Files.exists(family));
      assertThat(DurableFiles.list(cluster.directory(1).resolve("quarantine")))
          .anyMatch(kept -> Files.exists(kept.resolve(layer.getFileName())));
      assertThat(onlyLayer(cluster, 1)).isEqualTo(layer);
    }
  }
}
