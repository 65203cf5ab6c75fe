package io.lockstep.storage.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.storage.marks.MarksFormat;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.rows.ReplicaDb;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(600)
class RegionLevelTest {
  private static final Token LEASE = new Token(5, 1);

  @TempDir Path root;

  @Test
  void storedMarksWithoutRegionsMeanTheWholeObject() throws Exception {
    try (TestCluster cluster = new TestCluster(root, 2).start()) {
      cluster.writeAll(1, LEASE, 1, 2 << 20, new byte[] {1});
      cluster.clearAll(1, LEASE, 1);
      cluster.stopDaemon(2);
      cluster.become(2, MemberMode.ERR);
      cluster.adopt(false, 1);
      cluster.writeAll(1, LEASE, 2, 0, new byte[] {2});
      cluster.clearAll(1, LEASE, 2);
      cluster.stopDaemon(1);
      try (ReplicaDb db = new ReplicaDb(cluster.directory(1).resolve("db"));
          DbBatch batch = db.batch()) {
        // The row as version 0.1 has stored it.
        ObjectKey key = new ObjectKey(TestCluster.SET, 1);
        batch.putMarks(key, db.marks(key).withoutRegions(), true);
        db.commit(batch);
        assertThat(MarksFormat.encode(db.marks(key))).startsWith(1);
      }

      cluster.startDaemon(1);
      cluster.startDaemon(2);
      cluster.become(1, MemberMode.RW);
      cluster.become(2, MemberMode.WO);
      cluster.adopt(false, 1, 2);
      assertThat(cluster.isEqual(1, 2, 1)).isFalse();
      cluster.adopt(true, 2);
      cluster.awaitHealed();
      assertThat(cluster.isEqual(1, 2, 1)).isTrue();
    }
  }
}
