package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.KeptObjectRecord;
import io.lockstep.wire.message.Timestamp;
import java.util.ArrayList;
import java.util.List;

/**
 * The new files that a revert puts in place of those that were written or deleted since its
 * snapshot. The old files cannot serve: newer snapshots may need their bytes, and a deleted object
 * never comes back (P15).
 *
 * <p>Until it gets its names, a replacement is a copy like those of {@link SnapshotObjects}. Its
 * row is stored among the kept rows of the snapshot, so that it is removed with the volume. Each
 * try to copy a file has a new object, so a late message of an earlier try changes nothing that
 * counts.
 *
 * <p>Confined to one operation of the log.
 */
final class Replacements {
  private final KvTransaction state;
  private final long snapshot;
  private final SnapshotView view;
  private final Timestamp now;

  Replacements(KvTransaction state, long snapshot, SnapshotView view, Timestamp now) {
    this.state = state;
    this.snapshot = snapshot;
    this.view = view;
    this.now = now;
  }

  /** The replacement of a file, or null. */
  KeptObjectRecord of(long file) {
    byte[] row = state.get(key(file));
    return row == null ? null : SnapshotRowVersions.decodeObject(SnapshotRowVersions.decode(row));
  }

  /** Up to {@code max} files that have a replacement, from {@code fromFile} on. */
  List<Long> files(long fromFile, int max) {
    List<Long> files = new ArrayList<>();
    state.scan(
        key(fromFile),
        SnapshotRowVersions.key(snapshot, Keys.endOf(KeyLayout.REPLACEMENT)),
        (key, _) ->
            files.add(Keys.number(SnapshotRowVersions.keyIn(key), Keys.FIRST_ID))
                && files.size() < max);
    return files;
  }

  boolean isWhole(long id) {
    KeptObjectRecord replacement = of(id);
    return replacement != null && replacement.getWhole();
  }

  /** Whether this inode needs a replacement, and has no whole one. */
  boolean isMissing(long id) {
    KeptObjectRecord replacement = of(id);
    if (replacement != null) {
      return !replacement.getWhole();
    }
    Inode former = new Rows(view).inode(id);
    if (!new Rows(view).isNamed(former) || !former.isRegular()) {
      return false;
    }
    Inode present = new Rows(state).inode(id);
    KeptObjectRecord kept = SnapshotRowVersions.decodeObject(view.get(KeyLayout.object(id)));
    boolean written = kept != null && kept.getWhole();
    boolean deleted = present == null || present.isDead();
    return written || deleted;
  }

  /** Begins a try to copy the file, and gives up the one before. */
  FileCopy begin(long file) {
    if (of(file) != null) {
      discard(file);
    }
    Inode former = new Rows(view).inode(file);
    long object = SnapshotObjects.make(state, former, now);
    put(file, object, false);
    return FileCopy.newBuilder()
        .setFile(file)
        .setFrom(view.objectOf(former.attributes()))
        .setTo(object)
        .setSet(former.set())
        .setSize(former.size())
        .build();
  }

  /** Records that the members have made a copy. Returns false if that does not count. */
  boolean tryComplete(FileCopy copy) {
    KeptObjectRecord begun = of(copy.getFile());
    if (begun == null || begun.getWhole()) {
      return false;
    }
    long source = view.objectOf(new Rows(view).inode(copy.getFile()).attributes());
    // The copy may have been given up, or its source written or deleted while it was copied.
    if (begun.getObject() != copy.getTo() || source != copy.getFrom()) {
      return false;
    }
    state.put(KeyLayout.setIndex(copy.getSet(), begun.getObject()), KeyLayout.NOTHING);
    put(copy.getFile(), begun.getObject(), true);
    return true;
  }

  /** Leaves the replacement of a file to the reaper. */
  void discard(long file) {
    SnapshotObjects.release(state, of(file), now);
    remove(file);
  }

  /** Removes only the row. The replacement stays. */
  void remove(long file) {
    state.delete(key(file));
  }

  private void put(long file, long object, boolean whole) {
    KeptObjectRecord row = KeptObjectRecord.newBuilder().setObject(object).setWhole(whole).build();
    state.put(key(file), SnapshotRowVersions.encode(row.toByteArray()));
  }

  private byte[] key(long file) {
    return SnapshotRowVersions.key(snapshot, Keys.of(KeyLayout.REPLACEMENT, file));
  }
}
