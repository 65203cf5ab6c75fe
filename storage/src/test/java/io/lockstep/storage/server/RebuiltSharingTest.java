package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Limits;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.directory.ReplicaDirectory;
import io.lockstep.storage.heal.HealRules;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.storage.rows.ReplicaDb;
import io.lockstep.storage.store.Layers;
import io.lockstep.storage.store.ReplicaSpace;
import io.lockstep.wire.Payload;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests that a rebuilt replica shares blocks between the versions of a file as its source does. */
class RebuiltSharingTest extends StorageCase {
  private static final int PART = 80 * Limits.BLOCK_BYTES;
  private static final long FILE = 1;
  private static final int VERSIONS = 4;
  private static final Token LAST = new Token(6, 1);

  /** The file has four parts at first. After each copy, one is overwritten and one is appended. */
  private static final long DISTINCT_BYTES = (4L + 2 * (VERSIONS - 1)) * PART;

  /** Member 2 has an empty replica, and its heal has not begun. */
  private TestCluster beforeRebuild(HealRules rules) throws Exception {
    TestCluster cluster = new TestCluster(root, 2).with(rules).start();
    ok(cluster.call(2, MutantsTest.delete(0)));
    cluster.become(2, MemberMode.ERR);
    cluster.adopt(false, 1);
    cluster.writeAll(FILE, LEASE, 1, 0, filled(1, 2 * PART));
    cluster.writeAll(FILE, LEASE, 1, 2 * PART, filled(1, 2 * PART));
    for (int kept = 2; kept <= VERSIONS; kept++) {
      SharedBlocksTest.copy(cluster, FILE, kept, NEXT);
      cluster.writeAll(FILE, LEASE, kept, (kept - 2L) * PART, filled(kept, PART));
      cluster.writeAll(FILE, LEASE, kept, (kept + 2L) * PART, filled(kept, PART));
      cluster.clearAll(FILE, LEASE, kept);
    }
    cluster.become(2, MemberMode.WO);
    ok(cluster.call(2, MutantsTest.ensure(cluster)));
    cluster.adopt(false, 1, 2);
    return cluster;
  }

  /** Returns the bytes that it has copied. */
  private static long heal(TestCluster cluster) throws Exception {
    cluster.adopt(true, 2);
    cluster.awaitHealed();
    cluster.adopt(false, 1, 2);
    return cluster.daemon(2).counters().get("healed_bytes");
  }

  private static void assertEqual(TestCluster cluster) throws Exception {
    for (long inode = FILE; inode <= VERSIONS; inode++) {
      assertThat(Arrays.mismatch(cluster.content(2, inode), cluster.content(1, inode)))
          .as("the first difference in object %d", inode)
          .isNegative();
    }
  }

  @Test
  @Tag("long")
  void eachBlockIsCopiedAndStoredOnce() throws Exception {
    try (TestCluster cluster = beforeRebuild(HealRules.DEFAULT)) {
      assertThat(heal(cluster)).isEqualTo(DISTINCT_BYTES);
      UUID daemon = cluster.daemon(2).daemon();
      cluster.stopDaemon(2);
      assertThat(allocatedBytes(cluster.directory(2), daemon))
          .isBetween(DISTINCT_BYTES, DISTINCT_BYTES + PART / 2);
      cluster.startDaemon(2);
      assertEqual(cluster);
    }
  }

  private static long allocatedBytes(Path data, UUID daemon) throws Exception {
    try (ReplicaDb db = new ReplicaDb(data.resolve("db"))) {
      ReplicaDirectory directories = new ReplicaDirectory(data, daemon);
      ReplicaSpace space =
          new ReplicaSpace(new Layers(db, directories, LayerRules.PRODUCTION), directories, SET);
      assertThat(space.step()).isTrue();
      return space.bytes();
    }
  }

  @Test
  void copyingEachVersionWholeIsCaught() throws Exception {
    HealRules mutant =
        new HealRules() {
          @Override
          public boolean reusesFromRelatives() {
            return false;
          }
        };
    try (TestCluster cluster = beforeRebuild(mutant)) {
      assertThat(heal(cluster)).isGreaterThan(2 * DISTINCT_BYTES);
    }
  }

  /** Writes into a block that all versions share reach the source only after the heal. */
  @Test
  void writesToDonorAndRecipientStayWhereTheyBelong() throws Exception {
    try (TestCluster cluster = beforeRebuild(HealRules.DEFAULT)) {
      writeFirstAndLast(cluster, 2);
      assertThat(heal(cluster)).isLessThan(DISTINCT_BYTES + PART / 2);
      writeFirstAndLast(cluster, 1);
      assertEqual(cluster);
    }
  }

  private static void writeFirstAndLast(TestCluster cluster, int member) throws Exception {
    for (long inode : new long[] {FILE, VERSIONS}) {
      ok(
          cluster.call(
              member,
              cluster.write(inode, LAST, 1, 3 * PART + inode),
              Payload.of(filled(9, 9000))));
    }
  }
}
