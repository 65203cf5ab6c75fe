package io.lockstep.storage.rows;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import java.io.IOException;
import java.util.List;
import java.util.function.ObjLongConsumer;

/**
 * Records the blocks that a scrub writes, until they are synced (I16). No mark covers such a write.
 * After a failed sync or a kill, the page cache may show the right bytes while the disk lacks them,
 * so no read can tell that the repair is unfinished.
 *
 * <p>Immutable. Only the disk agent of an object changes its rows.
 */
public final class RepairIntents {
  /** Limit of the blocks that a start takes up. A scrub meets the others. */
  private static final int RESUMED_MAX = 1024;

  private final ReplicaDb db;

  public RepairIntents(ReplicaDb db) {
    this.db = db;
  }

  /** Comes before the write; durable on return. */
  public void begin(ObjectKey key, long block) throws IOException {
    try (DbBatch batch = db.batch()) {
      batch.rows().put(DbKeys.ofRepairing(key, block), Checksummed.seal(new byte[0]));
      batch.requireSync();
      db.commit(batch);
    }
  }

  /** Comes after the sync; durable on return, so that no later run reports the block again. */
  public void end(ObjectKey key, long block) throws IOException {
    try (DbBatch batch = db.batch()) {
      batch.rows().delete(DbKeys.ofRepairing(key, block));
      batch.requireSync();
      db.commit(batch);
    }
  }

  /** The recorded blocks in these bytes of an object, which begin and end with a block. */
  public List<Long> within(ObjectKey key, Range bytes) throws IOException {
    byte[] from = DbKeys.ofRepairing(key, bytes.offset() / Limits.BLOCK_BYTES);
    byte[] to = DbKeys.ofRepairing(key, bytes.end() / Limits.BLOCK_BYTES);
    return db.keys(from, to, Integer.MAX_VALUE).stream().map(DbKeys::block).toList();
  }

  /** Visits the recorded blocks of a replica. */
  public void forEach(long set, ObjLongConsumer<ObjectKey> visitor) throws IOException {
    byte[] from = DbKeys.ofSet(DbKeys.REPAIRING, set);
    for (byte[] row : db.keys(from, DbKeys.behindSet(DbKeys.REPAIRING, set), RESUMED_MAX)) {
      visitor.accept(DbKeys.object(row), DbKeys.block(row));
    }
  }
}
