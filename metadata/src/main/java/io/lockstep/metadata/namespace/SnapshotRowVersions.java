package io.lockstep.metadata.namespace;

import com.google.protobuf.InvalidProtocolBufferException;
import io.lockstep.core.Check;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Keeps the old value of each row that a change of the namespace replaces, for the snapshots of the
 * volume.
 *
 * <p>A kept row is valid for its snapshot and for every older one that has no row of its own for
 * that key. So each key is kept once for each snapshot after which it changes. A row of an inode or
 * directory that is newer than the snapshot is not kept.
 *
 * <p>Nothing new is kept for a snapshot that is being deleted. The rows that it still has also
 * count for older snapshots, because {@link Pruning} has yet to give them away.
 *
 * <p>Confined to one operation of the log.
 */
final class SnapshotRowVersions implements KvTransaction {
  private static final byte ABSENT = 0;
  private static final byte PRESENT = 1;

  /** Where the key of the namespace begins in the key of a kept row. */
  private static final int KEY = Keys.SECOND_ID;

  private final KvTransaction state;

  /** The newest snapshot that is not being deleted, and all that are newer. */
  private final List<Long> since;

  private SnapshotRowVersions(KvTransaction state, List<Long> since) {
    this.state = state;
    this.since = since;
  }

  /**
   * The transaction to change the names of a volume with.
   *
   * @param snapshots of the volume, oldest first
   */
  static KvTransaction over(KvTransaction state, List<SnapshotRecord> snapshots) {
    int newest = snapshots.size() - 1;
    while (newest >= 0 && isDeleting(snapshots.get(newest))) {
      newest--;
    }
    if (newest < 0) {
      return state;
    }
    // An older snapshot still reads the rows of newer ones that are being deleted.
    return new SnapshotRowVersions(state, ids(snapshots.subList(newest, snapshots.size())));
  }

  static boolean isDeleting(SnapshotRecord snapshot) {
    return snapshot.getState() == SnapshotRecord.State.DELETING;
  }

  /**
   * Deletes up to {@code rowsMax} rows of a snapshot with its volume. Returns false if none is
   * left.
   */
  static boolean forget(KvTransaction state, long snapshot, int rowsMax) {
    List<byte[]> rows = new ArrayList<>();
    state.scan(all(snapshot), (key, _) -> rows.add(key) && rows.size() < rowsMax);
    rows.forEach(state::delete);
    return !rows.isEmpty();
  }

  static List<Long> ids(List<SnapshotRecord> snapshots) {
    return snapshots.stream().map(SnapshotRecord::getSnapshot).toList();
  }

  @Override
  public void put(byte[] key, byte[] value) {
    keep(key);
    state.put(key, value);
  }

  @Override
  public void delete(byte[] key) {
    keep(key);
    state.delete(key);
  }

  private void keep(byte[] key) {
    long newest = since.getFirst();
    if (!KeyLayout.isOfInode(key) || Keys.number(key, Keys.FIRST_ID) > newest) {
      return;
    }
    for (long snapshot : since) {
      if (state.get(key(snapshot, key)) != null) {
        return;
      }
    }
    state.put(key(newest, key), encode(state.get(key)));
  }

  @Override
  public byte[] get(byte[] key) {
    return state.get(key);
  }

  @Override
  public void scan(byte[] from, byte[] to, Visitor visitor) {
    state.scan(from, to, visitor);
  }

  // ---- the format of a kept row

  static byte[] all(long snapshot) {
    return Keys.of(KeyLayout.KEPT, snapshot);
  }

  static byte[] key(long snapshot, byte[] key) {
    byte[] kept = Arrays.copyOf(all(snapshot), KEY + key.length);
    System.arraycopy(key, 0, kept, KEY, key.length);
    return kept;
  }

  /** The key of the namespace in the key of a kept row. */
  static byte[] keyIn(byte[] kept) {
    return Arrays.copyOfRange(kept, KEY, kept.length);
  }

  /**
   * @param value null = the row was absent
   */
  static byte[] encode(byte[] value) {
    if (value == null) {
      return new byte[] {ABSENT};
    }
    byte[] kept = new byte[1 + value.length];
    kept[0] = PRESENT;
    System.arraycopy(value, 0, kept, 1, value.length);
    return kept;
  }

  /** Returns null if the row was absent. */
  static byte[] decode(byte[] kept) {
    return kept[0] == ABSENT ? null : Arrays.copyOfRange(kept, 1, kept.length);
  }

  /** Returns null for null. */
  static KeptObjectRecord decodeObject(byte[] value) {
    try {
      return value == null ? null : KeptObjectRecord.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw Check.unreachable("a kept object does not parse: %s", e.getMessage());
    }
  }
}
