package io.lockstep.storage.rows;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.storage.marks.ObjectMarks;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HighestInodeTest {
  @Test
  void findsTheLastRowOfItsOwnSet(@TempDir Path directory) throws IOException {
    try (ReplicaDb db = new ReplicaDb(directory)) {
      put(db, new ObjectKey(6, 99));
      put(db, new ObjectKey(8, 1));
      assertThat(db.highestInode(7)).isZero();
      for (long inode : new long[] {1, 2, 1000, 1001, Long.MAX_VALUE, Long.MIN_VALUE, -2, -1}) {
        put(db, new ObjectKey(7, inode));
        assertThat(db.highestInode(7)).isEqualTo(inode);
      }
    }
  }

  private static void put(ReplicaDb db, ObjectKey key) throws IOException {
    try (DbBatch batch = db.batch()) {
      batch.putMarks(key, ObjectMarks.DEAD, false);
      db.commit(batch);
    }
  }
}
