package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.metadata.kv.StoredLevel;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.InodeRecord;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.ChangeTimes;
import io.lockstep.wire.posix.Inodes;
import java.util.Map;
import java.util.TreeMap;

/**
 * Collects the changes of one mutation. Inodes are read once, changed in memory and written by
 * {@link #save}, together with the usage and the accounts of their volumes. Entries are added and
 * removed at once, so a mutation must pass all its checks before the first of them. Confined to one
 * mutation.
 */
final class Change {
  private final KvTransaction transaction;
  private final Rows rows;
  private final Timestamp now;
  private final long loggedNs;
  private final Map<Long, Inode> inodes = new TreeMap<>();
  private final Map<Long, Usage> usageBefore = new TreeMap<>();
  private final Map<Long, Usage> exemptBefore = new TreeMap<>();
  private final Map<Long, Charge> chargeBefore = new TreeMap<>();
  private final Map<Long, Ledger> ledgers = new TreeMap<>();

  Change(KvTransaction transaction, Timestamp now) {
    this(transaction, now, Convert.nanos(now));
  }

  /**
   * @param loggedNs by the leader's clock, which decides when an orphan may be deleted
   */
  Change(KvTransaction transaction, Timestamp now, long loggedNs) {
    this.loggedNs = loggedNs;
    this.transaction = transaction;
    this.rows = new Rows(transaction);
    this.now = now;
  }

  /** The time of this mutation. */
  Timestamp now() {
    return now;
  }

  KvTransaction transaction() {
    return transaction;
  }

  /** The feature level of the cluster (P19). */
  int level() {
    return StoredLevel.of(transaction);
  }

  /** Whether this time lies so far ahead that the time of any change replaces it (P27). */
  boolean isFromWrongClock(Timestamp time) {
    long timeNs = Convert.nanos(time);
    // The first test saves nearly all changes the read of the level.
    return ChangeTimes.isInFuture(timeNs, loggedNs)
        && ChangeTimes.isReplaced(timeNs, loggedNs, level());
  }

  Rows rows() {
    return rows;
  }

  /** The same object for the same volume. {@link #save} writes what it has collected. */
  Ledger ledger(long volume) {
    return ledgers.computeIfAbsent(volume, _ -> new Ledger(transaction, volume));
  }

  Tagging tagging(long volume) {
    return new Tagging(transaction, volume, ledger(volume), this::inode);
  }

  /** The inode, or null; the same object for the same id. */
  Inode inode(long id) {
    Inode known = inodes.get(id);
    if (known != null) {
      return known;
    }
    Inode read = rows.inode(id);
    if (read != null) {
      if (isFromWrongClock(read.ctime())) {
        read.distrustCtime(loggedNs);
      }
      inodes.put(id, read);
      usageBefore.put(id, read.usage());
      exemptBefore.put(id, read.exempt());
      chargeBefore.put(id, read.charge());
    }
    return read;
  }

  Dentry dentry(Inode directory, ByteString name) {
    return rows.dentry(directory.id(), name);
  }

  /** Creates an inode without a name, with all times set to now. Inode ids are never used again. */
  Inode create(long volume, FileType type) {
    long id = rows.nextInode();
    transaction.put(KeyLayout.counter(), Keys.numbers(id + 1));
    return create(id, volume, type);
  }

  /** As {@link #create(long, FileType)}, for an object that has the number of its inode already. */
  Inode create(long id, long volume, FileType type) {
    Inode inode =
        new Inode(
            InodeRecord.newBuilder()
                .setFormat(KeyLayout.FORMAT)
                .setAttributes(Inodes.empty(id, volume, type, now)));
    inode.change();
    inodes.put(id, inode);
    return inode;
  }

  /** Adds an entry for {@code child}. The caller adjusts the link count of {@code child}. */
  void addEntry(Inode directory, ByteString name, Inode child, long position) {
    Dentry dentry = new Dentry(name, child.id(), child.type(), position);
    dentry.put(transaction, directory.id());
    countEntry(directory, dentry, 1);
    tagging(directory.volume()).onEntered(directory, child);
  }

  /** Removes an entry. The caller adjusts the link count of the inode that it named. */
  void removeEntry(Inode directory, Dentry dentry) {
    dentry.delete(transaction, directory.id());
    countEntry(directory, dentry, -1);
  }

  private void countEntry(Inode directory, Dentry dentry, int by) {
    directory.addEntries(by);
    Inodes.countEntry(directory.change(), dentry.type(), by, now);
    directory.maybeReplaceCtime(now);
  }

  /** Called after a name of {@code inode} was removed. Without names it becomes an orphan. */
  void dropLink(Inode inode) {
    leaveLinks(inode, inode.isDirectory() ? 0 : inode.nlink() - 1);
    tagging(inode.volume()).onNameLost(inode);
  }

  /** Makes {@code inode} an orphan. The caller removes the rows of its names and entries. */
  void dropAllLinks(Inode inode) {
    inode.clearEntries();
    leaveLinks(inode, 0);
  }

  private void leaveLinks(Inode inode, int nlink) {
    inode.setNlink(nlink);
    inode.changedAt(now);
    if (inode.isDead()) {
      exempt(inode);
      addOrphan(inode);
      tagging(inode.volume()).onDead(inode);
    }
  }

  void addOrphan(Inode inode) {
    transaction.put(KeyLayout.orphan(inode.id()), Keys.numbers(loggedNs, inode.usageBytes()));
  }

  /** A temporary file is no orphan any more. */
  void onFirstName(Inode file) {
    file.setTemporary(false);
    file.endExemption();
    transaction.delete(KeyLayout.orphan(file.id()));
  }

  /**
   * Frees the quota of an inode without a name, so that deleting makes room whatever snapshots
   * keep.
   */
  void exempt(Inode inode) {
    if (StoredLevel.of(transaction) >= FeatureLevel.SECOND) {
      inode.becomeExempt();
    }
  }

  void addUsage(long volume, Usage more, Usage moreExempt) {
    if (more.equals(Usage.NONE) && moreExempt.equals(Usage.NONE)) {
      return;
    }
    byte[] row = transaction.get(KeyLayout.usage(volume));
    Usage all = Usage.allIn(row).plus(more);
    Usage exempt = Usage.exemptIn(row).plus(moreExempt);
    transaction.put(KeyLayout.usage(volume), Usage.row(all, exempt));
  }

  /** Writes every inode that was changed. */
  void save() {
    for (Inode inode : inodes.values()) {
      if (inode.isChanged()) {
        transaction.put(KeyLayout.inode(inode.id()), inode.encode());
        if (!usageBefore.containsKey(inode.id())) {
          VolumeInodes.onCreated(transaction, inode);
        }
        if (inode.layout().hasRest()) {
          // Here, because a clone and a revert also make such files.
          transaction.put(KeyLayout.cutFile(inode.id()), KeyLayout.NOTHING);
        }
        addUsage(
            inode.volume(),
            inode.usage().minus(usageBefore.getOrDefault(inode.id(), Usage.NONE)),
            inode.exempt().minus(exemptBefore.getOrDefault(inode.id(), Usage.NONE)));
        Charge before = chargeBefore.getOrDefault(inode.id(), Charge.NONE);
        Charge after = inode.charge();
        if (!before.equals(after)) {
          ledger(inode.volume()).move(inode.id(), before, after);
        }
      }
    }
    ledgers.values().forEach(Ledger::save);
  }
}
