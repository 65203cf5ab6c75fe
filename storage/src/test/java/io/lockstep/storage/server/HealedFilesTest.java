package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.MemberMode;
import io.lockstep.storage.store.OnDisk;
import io.lockstep.wire.message.AllocateObject;
import io.lockstep.wire.message.Request;
import java.nio.file.Path;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what a heal makes of files whose size or holes changed while a member was away. */
class HealedFilesTest extends StorageCase {
  private static final int SHRUNK = 1;
  private static final int GROWN = 2;
  private static final int SPARSE = 3;
  private static final int MIB = 1 << 20;

  private static void away(TestCluster cluster) throws Exception {
    cluster.stopDaemon(3);
    cluster.become(3, MemberMode.ERR);
    cluster.adopt(false, 1, 2);
  }

  private static void back(TestCluster cluster) throws Exception {
    beginHeal(cluster);
    cluster.awaitHealed();
  }

  private static void beginHeal(TestCluster cluster) throws Exception {
    cluster.startDaemon(3);
    cluster.become(3, MemberMode.WO);
    cluster.adopt(false, 1, 2, 3);
    cluster.adopt(true, 3);
  }

  @Test
  @Tag("long")
  void sizesAndHolesAreThoseOfTheMembersThatWereThere() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      for (int inode = SHRUNK; inode <= GROWN; inode++) {
        cluster.writeAll(inode, LEASE, 1, 0, filled(inode, 50_000));
        cluster.clearAll(inode, LEASE, 1);
      }
      away(cluster);
      cluster.truncateAll(SHRUNK, LEASE, 2, 5_000);
      cluster.truncateAll(GROWN, LEASE, 2, 5_000);
      cluster.truncateAll(GROWN, LEASE, 2, 80_000);
      cluster.writeAll(SPARSE, LEASE, 2, 20L * MIB, filled(SPARSE, 10_000));
      for (int inode = SHRUNK; inode <= SPARSE; inode++) {
        cluster.clearAll(inode, LEASE, 2);
      }
      back(cluster);
      byte[] grown = Arrays.copyOf(filled(GROWN, 5_000), 80_000);
      assertThat(cluster.content(3, SHRUNK)).isEqualTo(filled(SHRUNK, 5_000));
      assertThat(cluster.content(3, GROWN)).as("nothing old behind the cut").isEqualTo(grown);
      assertThat(cluster.stat(3, SPARSE).getSize()).isEqualTo(20L * MIB + 10_000);
      assertThat(cluster.stat(3, SPARSE).getAllocated())
          .as("the hole stays one")
          .isLessThanOrEqualTo(cluster.stat(1, SPARSE).getAllocated());
      assertThat(cluster.daemon(3).counters().get("healed_bytes"))
          .as("only what differs is copied")
          .isLessThan(MIB);
    }
  }

  @Test
  void reservationsAreThoseOfTheMembersThatWereThere() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 3).start()) {
      reserve(cluster, SHRUNK, 3);
      away(cluster);
      reserve(cluster, GROWN, 2);
      cluster.truncateAll(SHRUNK, LEASE, 2, 0);
      cluster.clearAll(SHRUNK, LEASE, 2);
      back(cluster);
      assertThat(cluster.stat(3, SHRUNK).getAllocated()).isZero();
      assertThat(cluster.stat(3, GROWN).getAllocated()).isEqualTo(MIB);
    }
  }

  @Test
  @Tag("long")
  void healWaitsForRoomForAReservation(@TempDir(factory = OnDisk.class) Path disk)
      throws Exception {
    try (TestCluster cluster = new TestCluster(disk, 3).start()) {
      away(cluster);
      reserve(cluster, GROWN, 2);
      cluster.reserve(Long.MAX_VALUE / 4);
      beginHeal(cluster);
      Await.until(
          "the daemon reports the failure",
          () -> cluster.hasNoted("no room for what fallocate has reserved"));
      away(cluster);
      cluster.reserve(MIB);
      back(cluster);
      assertThat(cluster.stat(3, GROWN).getReservedOnDisk()).isTrue();
    }
  }

  private static void reserve(TestCluster cluster, long inode, int members) throws Exception {
    AllocateObject.Builder allocate =
        AllocateObject.newBuilder()
            .setContext(cluster.context(inode, LEASE, 1))
            .setLength(MIB)
            .setKeepSize(true)
            .setReserveEnd(MIB);
    for (int member = 1; member <= members; member++) {
      assertThat(cluster.call(member, Request.newBuilder().setAllocateObject(allocate)).code())
          .isEqualTo(ErrorCode.OK);
    }
    cluster.clearAll(inode, LEASE, 1);
  }
}
