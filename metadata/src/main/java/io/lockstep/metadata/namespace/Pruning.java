package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;

/**
 * Removes the kept rows of a snapshot that is being deleted. A row that the next older snapshot
 * needs, too, becomes a row of that one. Confined to one operation of the log.
 */
final class Pruning {
  private final KvTransaction state;
  private final long snapshot;

  /** The next older snapshot; 0 = none. */
  private final long before;

  private final Timestamp now;

  /**
   * @param snapshots of the volume, oldest first
   */
  Pruning(KvTransaction state, List<SnapshotRecord> snapshots, long snapshot, Timestamp now) {
    this.state = state;
    this.snapshot = snapshot;
    this.before =
        SnapshotRowVersions.ids(snapshots).stream()
            .filter(id -> id < snapshot)
            .reduce(0L, Math::max);
    this.now = now;
  }

  /** Returns whether rows are left. */
  boolean step(int rowsMax) {
    List<byte[]> rows = new ArrayList<>();
    state.scan(
        SnapshotRowVersions.all(snapshot), (key, _) -> rows.add(key) && rows.size() < rowsMax);
    rows.forEach(this::prune);
    return rows.size() == rowsMax;
  }

  private void prune(byte[] row) {
    byte[] value = state.get(row);
    byte[] key = SnapshotRowVersions.keyIn(row);
    state.delete(row);
    boolean older = before != 0 && Keys.number(key, Keys.FIRST_ID) < before;
    if (older && state.get(SnapshotRowVersions.key(before, key)) == null) {
      state.put(SnapshotRowVersions.key(before, key), value);
    } else if (key[0] == KeyLayout.OBJECT) {
      SnapshotObjects.release(
          state, SnapshotRowVersions.decodeObject(SnapshotRowVersions.decode(value)), now);
    }
  }
}
