package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/** Lists and deletes inodes that have no name. Immutable. */
final class Orphans {
  /** Where a row has the session whose late unlink made the orphan, if any did (P32). */
  private static final int LATE_REMOVER = 2 * Long.BYTES;

  private Orphans() {}

  static List<Long> list(KvReader state, long afterInode, int max, Predicate<Orphan> wanted) {
    List<Long> found = new ArrayList<>();
    if (max <= 0) {
      return found;
    }
    state.scan(
        Keys.after(KeyLayout.orphan(afterInode)),
        Keys.endOf(KeyLayout.ORPHAN),
        (key, value) -> {
          Orphan orphan = decode(key, value);
          if (wanted.test(orphan)) {
            found.add(orphan.inode());
          }
          return found.size() < max;
        });
    return found;
  }

  /** Older versions wrote no value. */
  private static Orphan decode(byte[] key, byte[] value) {
    long inode = Keys.number(key, Keys.FIRST_ID);
    return value.length == 0
        ? new Orphan(inode, 0, 0)
        : new Orphan(inode, Keys.number(value, 0), Keys.number(value, Long.BYTES));
  }

  static void noteLateRemoval(KvTransaction state, long inode, long session) {
    byte[] key = KeyLayout.orphan(inode);
    byte[] row = state.get(key);
    if (row != null) {
      state.put(key, Keys.numbers(Keys.number(row, 0), Keys.number(row, Long.BYTES), session));
    }
  }

  static boolean isRemovedLateByOther(KvReader state, long inode, long session) {
    byte[] row = state.get(KeyLayout.orphan(inode));
    return row != null && row.length > LATE_REMOVER && Keys.number(row, LATE_REMOVER) != session;
  }

  static Collected collect(
      KvTransaction state, long id, List<SnapshotRecord> snapshots, Timestamp now) {
    if (state.get(KeyLayout.orphan(id)) == null
        || !tryDropSegments(SnapshotRowVersions.over(state, snapshots), id, now)) {
      return null;
    }
    if (new SnapshotObjects(state, snapshots, now).takeOver(new Rows(state).inode(id))) {
      state.delete(KeyLayout.orphan(id));
      Change kept = new Change(state, now);
      kept.exempt(kept.inode(id));
      kept.save();
      return null;
    }
    KvTransaction transaction = SnapshotRowVersions.over(state, snapshots);
    Change change = new Change(transaction, now);
    Inode inode = change.inode(id);
    deleteAll(transaction, KeyLayout.xattrs(id));
    transaction.delete(KeyLayout.orphan(id));
    transaction.delete(KeyLayout.inode(id));
    VolumeInodes.onDeleted(transaction, inode);
    if (inode.set() != 0) {
      transaction.delete(KeyLayout.setIndex(inode.set(), id));
    }
    change.addUsage(
        inode.volume(), Usage.NONE.minus(inode.usage()), Usage.NONE.minus(inode.exempt()));
    change.ledger(inode.volume()).move(id, inode.charge(), Charge.NONE);
    change.save();
    return new Collected(id, inode.volume(), inode.set());
  }

  /**
   * Returns false if some are left. The file is empty meanwhile, so that it shows no false holes.
   */
  private static boolean tryDropSegments(KvTransaction state, long id, Timestamp now) {
    Change change = new Change(state, now);
    Inode file = change.inode(id);
    if (!file.hasLayout()) {
      return true;
    }
    if (new Segments(change).tryDropAll(file)) {
      file.change().clearLayout();
    } else {
      file.change().getLayoutBuilder().clearFloor().clearTail();
    }
    change.save();
    return !file.hasLayout();
  }

  /** Deletes all xattrs of an inode at once, because their number is limited. */
  private static void deleteAll(KvTransaction transaction, byte[] prefix) {
    List<byte[]> keys = new ArrayList<>();
    transaction.scan(prefix, (key, _) -> keys.add(key));
    keys.forEach(transaction::delete);
  }
}
