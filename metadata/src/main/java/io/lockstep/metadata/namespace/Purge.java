package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import java.util.ArrayList;
import java.util.List;

/** Removes a limited number of a volume's rows. Confined to one step of the removal of a volume. */
final class Purge {
  private final KvTransaction transaction;
  private final long volume;
  private int rowsLeft;

  Purge(KvTransaction transaction, long volume, int rowsMax) {
    this.transaction = transaction;
    this.volume = volume;
    this.rowsLeft = Math.max(1, rowsMax);
  }

  /** The inode at which the next step starts, or 0 when nothing of the volume is left. */
  long step(long fromInode) {
    List<Inode> inodes = new ArrayList<>();
    long[] next = {0};
    VolumeInodes.of(transaction, volume)
        .scan(
            KeyLayout.inode(fromInode),
            Keys.endOf(KeyLayout.INODE),
            (key, value) -> {
              boolean full = inodes.size() == rowsLeft;
              next[0] = full ? Keys.number(key, Keys.FIRST_ID) : 0;
              return !full && inodes.add(Inode.decode(value));
            });
    for (Inode inode : inodes) {
      if (inode.volume() == volume && !remove(inode)) {
        return inode.id();
      }
    }
    if (next[0] == 0
        && !(deleteAll(KeyLayout.twins(volume))
            && deleteAll(KeyLayout.accounts(volume))
            && deleteAll(KeyLayout.allUntagged(volume))
            && deleteAll(KeyLayout.ledger(volume)))) {
      return new Rows(transaction).nextInode();
    }
    if (next[0] == 0) {
      transaction.delete(KeyLayout.usage(volume));
    }
    return next[0];
  }

  /** Returns false if the limit was reached first. The inode record is then still there. */
  private boolean remove(Inode inode) {
    long id = inode.id();
    boolean all =
        deleteAll(KeyLayout.names(id))
            && deleteAll(KeyLayout.positions(id))
            && deleteAll(KeyLayout.links(id))
            && deleteAll(KeyLayout.xattrs(id));
    if (all) {
      transaction.delete(KeyLayout.orphan(id));
      transaction.delete(KeyLayout.setIndex(inode.set(), id));
      transaction.delete(KeyLayout.inode(id));
      VolumeInodes.onDeleted(transaction, inode);
      rowsLeft--;
    }
    return all;
  }

  private boolean deleteAll(byte[] prefix) {
    List<byte[]> keys = new ArrayList<>();
    if (rowsLeft <= 0) {
      return false;
    }
    transaction.scan(prefix, (key, _) -> keys.add(key) && keys.size() < rowsLeft);
    keys.forEach(transaction::delete);
    rowsLeft -= keys.size();
    return rowsLeft > 0;
  }
}
