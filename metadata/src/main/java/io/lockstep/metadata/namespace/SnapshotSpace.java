package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.MeasureSnapshotReply;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.List;

/** Counts the objects that are kept for one snapshot, and their bytes. Confined to one query. */
public final class SnapshotSpace {
  private final KvReader state;
  private final long snapshot;

  /** Oldest first. */
  private final List<SnapshotRecord> older;

  /**
   * @param snapshots of the volume, oldest first
   */
  public SnapshotSpace(KvReader state, List<SnapshotRecord> snapshots, long snapshot) {
    this.state = state;
    this.snapshot = snapshot;
    this.older = snapshots.stream().filter(each -> each.getSnapshot() < snapshot).toList();
  }

  /** Counts up to {@code filesMax} files, from the inode {@code cursor} on. */
  public MeasureSnapshotReply measure(long cursor, int filesMax) {
    MeasureSnapshotReply.Builder sum = MeasureSnapshotReply.newBuilder();
    int[] seen = {0};
    state.scan(
        SnapshotRowVersions.key(snapshot, KeyLayout.object(cursor)),
        SnapshotRowVersions.key(snapshot, Keys.endOf(KeyLayout.OBJECT)),
        (key, value) -> {
          long file = Keys.number(SnapshotRowVersions.keyIn(key), Keys.FIRST_ID);
          if (seen[0]++ == filesMax) {
            sum.setCursor(file);
            return false;
          }
          long object =
              SnapshotRowVersions.decodeObject(SnapshotRowVersions.decode(value)).getObject();
          if (object != 0) {
            Inode kept = new Rows(state).inode(object);
            long bytes = kept.usageBytes();
            sum.setKeptFiles(sum.getKeptFiles() + kept.usage().inodes())
                .setKeptBytes(sum.getKeptBytes() + bytes)
                .setOwnBytes(sum.getOwnBytes() + (isShared(file) ? 0 : bytes));
          }
          return true;
        });
    return sum.build();
  }

  /** Whether {@link Pruning} would give the object of this file to an older snapshot that stays. */
  private boolean isShared(long file) {
    for (SnapshotRecord each : older.reversed()) {
      long id = each.getSnapshot();
      if (file > id || state.get(SnapshotRowVersions.key(id, KeyLayout.object(file))) != null) {
        return false;
      }
      if (!SnapshotRowVersions.isDeleting(each)) {
        return true;
      }
    }
    return false;
  }
}
