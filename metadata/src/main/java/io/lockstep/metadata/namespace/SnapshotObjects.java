package io.lockstep.metadata.namespace;

import io.lockstep.core.Check;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeepObjectReply;
import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.posix.Layouts;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Decides which object has the bytes of a file as of a snapshot, and records it as a kept row.
 *
 * <p>Before a file is written, its bytes are copied to an object with a new inode number. While the
 * copy is being made, its row counts as no row: the bytes are still in the file. The row of a whole
 * copy never changes. The object of a deleted file is not copied: the snapshot takes it over.
 *
 * <p>A copy is wanted only for a snapshot in which the file has a name. Copies have none, so they
 * are never copied themselves.
 *
 * <p>Confined to one operation of the log.
 */
final class SnapshotObjects {
  private static final int MODE = 0600;

  private final KvTransaction state;
  private final List<SnapshotRecord> snapshots;
  private final Timestamp now;

  /**
   * @param snapshots of the volume of the files, oldest first
   */
  SnapshotObjects(KvTransaction state, List<SnapshotRecord> snapshots, Timestamp now) {
    this.state = state;
    this.snapshots = snapshots;
    this.now = now;
  }

  /** The newest snapshot that needs the present bytes of the file; 0 = none does. */
  static long wantedBy(KvReader state, List<SnapshotRecord> snapshots, long inode) {
    byte[] asOf = state.get(KeyLayout.inode(inode));
    for (int i = snapshots.size() - 1; i >= 0; i--) {
      long snapshot = snapshots.get(i).getSnapshot();
      KeptObjectRecord kept = object(state, snapshot, inode);
      if (inode > snapshot || (kept != null && kept.getWhole())) {
        return 0;
      }
      byte[] row = state.get(SnapshotRowVersions.key(snapshot, KeyLayout.inode(inode)));
      asOf = row == null ? asOf : SnapshotRowVersions.decode(row);
      boolean named =
          asOf != null
              && new Rows(new SnapshotView(state, snapshots, snapshot)).isNamed(Inode.decode(asOf));
      if (named && !SnapshotRowVersions.isDeleting(snapshots.get(i))) {
        return snapshot;
      }
    }
    return 0;
  }

  /** Begins or repeats the copy of a file. See {@code KeepObject}. */
  KeepObjectReply keep(long id) {
    Inode inode = new Rows(state).inode(id);
    long wanted = inode == null ? 0 : wantedBy(state, snapshots, id);
    if (wanted == 0 || inode.size() == 0) {
      giveUpCopy(id);
      if (wanted != 0) {
        put(wanted, id, KeptObjectRecord.newBuilder().setWhole(true).build());
      }
      return KeepObjectReply.getDefaultInstance();
    }
    long from = copying(id);
    long object = from == 0 ? make(state, inode, now) : object(state, from, id).getObject();
    move(id, from, wanted, KeptObjectRecord.newBuilder().setObject(object).build());
    return KeepObjectReply.newBuilder()
        .setObject(object)
        .setSet(inode.set())
        .setSize(inode.size())
        .build();
  }

  /**
   * The copy is whole, or is given up. Does nothing unless it is the copy that is being made.
   *
   * @param whole false = the copy is deleted
   */
  void kept(long id, long object, boolean whole) {
    long from = copying(id);
    if (from == 0 || object(state, from, id).getObject() != object) {
      return;
    }
    long wanted = wantedBy(state, snapshots, id);
    if (wanted == 0 || !whole) {
      giveUpCopy(id);
      return;
    }
    long set = new Rows(state).inode(object).set();
    state.put(KeyLayout.setIndex(set, object), KeyLayout.NOTHING);
    move(id, from, wanted, KeptObjectRecord.newBuilder().setObject(object).setWhole(true).build());
  }

  /**
   * Gives the object of an orphan to the snapshot that needs it. Returns whether that one needs the
   * inode from now on.
   */
  boolean takeOver(Inode orphan) {
    giveUpCopy(orphan.id());
    long wanted = 0;
    if (orphan.isRegular()) {
      wanted = wantedBy(state, snapshots, orphan.id());
    }
    if (wanted == 0) {
      return false;
    }
    boolean empty = orphan.size() == 0;
    long object = empty ? 0 : orphan.id();
    put(
        wanted,
        orphan.id(),
        KeptObjectRecord.newBuilder().setObject(object).setWhole(true).build());
    return !empty;
  }

  /**
   * The snapshots that have their bytes in this file or kept object lose them (P34). Returns the
   * newest snapshot that may be among them; 0 = none loses a byte.
   */
  long doubt(long id) {
    long wanted = wantedBy(state, snapshots, id);
    Change change = new Change(state, now);
    Inode inode = change.inode(id);
    boolean hasBytes = inode != null && inode.size() > 0;
    if (wanted != 0) {
      giveUpCopy(id);
      put(wanted, id, KeptObjectRecord.newBuilder().setWhole(true).build());
    } else if (inode != null && inode.isDead()) {
      inode.doubt();
      change.save();
      // A kept object does not name its snapshot. An orphan belongs to none.
      if (!snapshots.isEmpty() && state.get(KeyLayout.orphan(id)) == null) {
        wanted = snapshots.getLast().getSnapshot();
      }
    }
    return hasBytes ? wanted : 0;
  }

  /** Why one of these copies can never be made, for people. */
  static Optional<String> lossAmong(Collection<FileCopy> copies, SnapshotView view) {
    Rows former = new Rows(view);
    return copies.stream()
        .filter(copy -> copy.getFrom() == 0 && copy.getSize() > 0)
        .findFirst()
        .map(copy ->
            former.path(former.inode(copy.getFile())).toStringUtf8()
                + " cannot be copied: the snapshot has lost it in a metadata restore, so copy the other files from .snapshots");
  }

  /** No snapshot needs this object any more: it is deleted like that of a deleted file. */
  static void release(KvTransaction state, KeptObjectRecord kept, Timestamp now) {
    if (kept.getObject() != 0) {
      Inode inode = new Rows(state).inode(kept.getObject());
      Check.that(inode != null && inode.isDead(), "object %d is no kept one", kept.getObject());
      state.put(KeyLayout.orphan(inode.id()), Keys.numbers(Convert.nanos(now), inode.usageBytes()));
    }
  }

  /** Whether the inode is a copy that is not whole. Only then it is not in the index of its set. */
  static boolean isHalf(KvReader state, long object) {
    Inode inode = new Rows(state).inode(object);
    return inode != null
        && inode.isRegular()
        && inode.isDead()
        && state.get(KeyLayout.setIndex(inode.set(), object)) == null;
  }

  /** The snapshot for which a copy of this file is being made; 0 = none. */
  private long copying(long inode) {
    for (SnapshotRecord each : snapshots) {
      KeptObjectRecord kept = object(state, each.getSnapshot(), inode);
      if (kept != null && !kept.getWhole()) {
        return each.getSnapshot();
      }
    }
    return 0;
  }

  private void giveUpCopy(long inode) {
    long from = copying(inode);
    if (from != 0) {
      release(state, object(state, from, inode), now);
      state.delete(SnapshotRowVersions.key(from, KeyLayout.object(inode)));
    }
  }

  private void move(long inode, long from, long to, KeptObjectRecord kept) {
    if (from != 0 && from != to) {
      state.delete(SnapshotRowVersions.key(from, KeyLayout.object(inode)));
    }
    put(to, inode, kept);
  }

  private void put(long snapshot, long inode, KeptObjectRecord kept) {
    state.put(
        SnapshotRowVersions.key(snapshot, KeyLayout.object(inode)),
        SnapshotRowVersions.encode(kept.toByteArray()));
  }

  /** An inode without a name, whose object becomes a copy of that of {@code file}. */
  static long make(KvTransaction state, Inode file, Timestamp now) {
    return make(state, file, file.volume(), file.set(), now);
  }

  /** The same in any volume and set. */
  static long make(KvTransaction state, Inode file, long volume, long set, Timestamp now) {
    Change change = new Change(state, now);
    Inode made = change.create(volume, FileType.REGULAR);
    Attributes like = Layouts.ofObject(file.attributes());
    made.change()
        .setMode(MODE)
        .setNlink(0)
        .setSet(set)
        .setSize(like.getSize())
        .setSegment(file.isSegment());
    made.setAllocated(like.hasAllocated(), like.getAllocated());
    change.exempt(made);
    change.save();
    return made.id();
  }

  private static KeptObjectRecord object(KvReader state, long snapshot, long inode) {
    byte[] row = state.get(SnapshotRowVersions.key(snapshot, KeyLayout.object(inode)));
    return row == null ? null : SnapshotRowVersions.decodeObject(SnapshotRowVersions.decode(row));
  }
}
