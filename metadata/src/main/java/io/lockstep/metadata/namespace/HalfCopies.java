package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.KeptObjectRecord;
import java.util.Map;
import java.util.TreeMap;

/**
 * One page of the copies for a snapshot that are not whole. Immutable.
 *
 * @param copies by the inode of their file
 * @param next the inode with which the next page begins; 0 = there is none
 */
public record HalfCopies(Map<Long, Long> copies, long next) {
  /** Reads up to {@code rowsMax} kept objects of the snapshot, beginning with that of an inode. */
  public static HalfCopies read(KvReader state, long snapshot, long from, int rowsMax) {
    TreeMap<Long, KeptObjectRecord> rows = new TreeMap<>();
    state.scan(
        SnapshotRowVersions.key(snapshot, KeyLayout.object(from)),
        Keys.endOf(SnapshotRowVersions.key(snapshot, new byte[] {KeyLayout.OBJECT})),
        (key, value) -> {
          rows.put(
              Keys.number(SnapshotRowVersions.keyIn(key), Keys.FIRST_ID),
              SnapshotRowVersions.decodeObject(SnapshotRowVersions.decode(value)));
          return rows.size() < rowsMax;
        });
    Map<Long, Long> copies = new TreeMap<>();
    rows.forEach((inode, kept) -> {
      if (!kept.getWhole()) {
        copies.put(inode, kept.getObject());
      }
    });
    return new HalfCopies(copies, rows.size() < rowsMax ? 0 : rows.lastKey() + 1);
  }
}
