package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.AdvanceRevert;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.RevertRecord;
import io.lockstep.wire.message.RevertRecord.Phase;
import io.lockstep.wire.message.RevertReply;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.VolumeSnapshotsRecord;
import io.lockstep.wire.posix.Layouts;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Makes a volume equal to one of its snapshots, in steps of the log (P16). The volume has no
 * session meanwhile, and its rows need not form a tree between two steps.
 *
 * <pre>
 * COPYING       files that were written or deleted since the snapshot get {@link Replacements}
 * DROPPING      inodes that are newer than the snapshot become orphans
 * ROLLING_BACK  rows that have changed get the values of the snapshot
 * REPLACING     the replacements get the names and attributes of their files -> DONE
 *
 * DISCARDING    instead of DROPPING if a file cannot be copied: deletes the replacements -> FAILED
 * </pre>
 *
 * <p>Only COPYING needs the members and can fail, and it changes nothing that a mount could see.
 * The later phases change rows through {@link SnapshotRowVersions} and leave files to the reaper,
 * as a mount does. So all snapshots stay as they are, also the newer ones.
 *
 * <p>Confined to one operation of the log.
 */
public final class Reverting {
  /** Of large files or their pieces, in one step. */
  private static final int COPIES_MAX = 8;

  private final KvTransaction state;
  private final long volume;
  private final RevertRecord.Builder revert;
  private final SnapshotView view;
  private final Replacements replacements;
  private final Timestamp now;

  /** The copies that this step has begun, by file. */
  private final Map<Long, FileCopy> copies = new TreeMap<>();

  private int rowsLeft;

  Reverting(KvTransaction state, long volume, VolumeSnapshotsRecord all, Timestamp now) {
    this.state = SnapshotRowVersions.over(state, all.getSnapshotsList());
    this.volume = volume;
    this.revert = all.getRevert().toBuilder();
    this.view = new SnapshotView(state, all.getSnapshotsList(), revert.getSnapshot());
    this.replacements = new Replacements(state, revert.getSnapshot(), view, now);
    this.now = now;
  }

  /** Whether the revert has begun and not ended. */
  public static boolean isUnderWay(RevertRecord revert) {
    Phase phase = revert.getPhase();
    return phase != Phase.NONE && phase != Phase.DONE && phase != Phase.FAILED;
  }

  /** Does one step. The caller stores the new record in the same transaction. */
  public RevertReply step(AdvanceRevert step) {
    rowsLeft = Math.max(1, step.getRowsMax());
    switch (revert.getPhase()) {
      case COPYING -> copy(step);
      case DROPPING -> drop();
      case ROLLING_BACK -> rollBack();
      case REPLACING -> replace();
      case DISCARDING -> discard();
      default -> {
        // It has ended, and this step is late.
      }
    }
    SnapshotObjects.lossAmong(copies.values(), view).ifPresent(this::fail);
    return RevertReply.newBuilder().setRevert(revert).addAllCopies(copies.values()).build();
  }

  /**
   * Ends a revert that was under way when a backup was taken, because a restore needs a whole tree.
   * If it was still copying, its replacements may have become files since. So their objects are not
   * deleted: the restore finds them like other objects without an inode.
   */
  public RevertRecord endForRestore() {
    if (revert.getPhase() == Phase.COPYING) {
      for (long file : replacements.files(0, Integer.MAX_VALUE)) {
        long object = replacements.of(file).getObject();
        replacements.discard(file);
        Orphans.collect(state, object, List.of(), now);
      }
      fail("the master was restored from a backup");
    }
    while (isUnderWay(revert.build())) {
      step(AdvanceRevert.newBuilder().setRowsMax(1000).build());
    }
    return revert.build();
  }

  // ---- the phases

  private void copy(AdvanceRevert step) {
    if (step.getFailedFile() != 0) {
      Rows former = new Rows(view);
      String path = former.path(former.inode(step.getFailedFile())).toStringUtf8();
      fail(path + " cannot be copied: " + step.getFailure());
      return;
    }
    step.getWholeList().forEach(this::complete);
    if (revert.getLargeFile() != 0) {
      copyPieces(new Rows(view).inode(revert.getLargeFile()));
      return;
    }
    List<byte[]> keys = view.changedKeys(revert.getCursor().toByteArray(), rowsLeft);
    CopyBudget budget = new CopyBudget(COPIES_MAX, step.getBatches());
    for (byte[] key : keys) {
      long id = owner(key);
      if (!budget.isSpent() && !copies.containsKey(id) && replacements.isMissing(id)) {
        Rows former = new Rows(view);
        Inode file = former.fileOf(former.inode(id));
        if (file.hasLayout()) {
          revert.setLargeFile(file.id());
          return;
        }
        beginCopy(id, budget);
      }
      // The cursor never passes a file without a whole copy, so the next step tries it again.
      if (copies.isEmpty()) {
        continueAt(Keys.after(key));
      }
    }
    if (keys.isEmpty()) {
      become(Phase.DROPPING);
    }
  }

  /**
   * Replaces all pieces of a large file, also the unchanged ones. So each object belongs to one
   * file for ever, and its label stays true (P26). The head is first, because the labels name it.
   */
  private void copyPieces(Inode file) {
    if (!replacements.isWhole(file.id())) {
      beginPiece(file, 0, file.id());
      return;
    }
    List<Dentry> segments =
        new SegmentRows(view).from(file.id(), revert.getLargeFileOffset(), 2 * COPIES_MAX);
    for (Dentry segment : segments) {
      long offset = SegmentRows.offset(segment.name());
      if (copies.size() < COPIES_MAX && !replacements.isWhole(segment.inode())) {
        beginPiece(file, offset, segment.inode());
      }
      if (copies.isEmpty()) {
        revert.setLargeFileOffset(offset + 1);
      }
    }
    if (segments.isEmpty()) {
      revert.clearLargeFile().clearLargeFileOffset();
    }
  }

  private void beginPiece(Inode file, long offset, long piece) {
    FileCopy.Builder copy = replacements.begin(piece).toBuilder();
    long head = replacements.of(file.id()).getObject();
    copy.setLabel(Layouts.label(head, file.set(), offset, file.layout()));
    copies.put(piece, copy.build());
  }

  private void beginCopy(long file, CopyBudget budget) {
    FileCopy copy = replacements.begin(file);
    if (copy.getSize() == 0) {
      complete(copy);
    } else {
      copies.put(file, copy);
      budget.take(copy, 0);
    }
  }

  private void complete(FileCopy copy) {
    if (replacements.tryComplete(copy)) {
      revert.setCopiedFiles(
          revert.getCopiedFiles() + new Rows(view).inode(copy.getFile()).usage().inodes());
      revert.setCopiedBytes(revert.getCopiedBytes() + copy.getSize());
    }
  }

  private void drop() {
    byte[] from = KeyLayout.inode(Math.max(revert.getSnapshot(), cursorInode()));
    List<byte[]> inodes =
        keys(VolumeInodes.of(state, volume), from, Keys.endOf(KeyLayout.INODE), rowsLeft);
    // Not "until none is left": other volumes may get new inodes between any two steps.
    boolean last = inodes.size() < rowsLeft;
    for (byte[] key : inodes) {
      long id = owner(key);
      if (new Rows(state).inode(id).volume() == volume) {
        if (!tryEach(KeyLayout.names(id), state::delete)
            || !tryEach(KeyLayout.positions(id), state::delete)
            || !tryEach(KeyLayout.links(id), state::delete)) {
          return;
        }
        maybeOrphan(id);
      }
      continueAt(KeyLayout.inode(id + 1));
    }
    if (last) {
      become(Phase.ROLLING_BACK);
    }
  }

  private void rollBack() {
    List<byte[]> keys = view.changedKeys(revert.getCursor().toByteArray(), rowsLeft);
    for (byte[] key : keys) {
      if (KeyLayout.isOfInode(key)) {
        rollBack(key);
      }
      continueAt(Keys.after(key));
    }
    if (keys.isEmpty()) {
      become(Phase.REPLACING);
    }
  }

  /** Inodes sort before xattrs, so an inode is safe from the reaper when its xattrs return. */
  private void rollBack(byte[] key) {
    long id = owner(key);
    Inode former = new Rows(view).inode(id);
    boolean named = new Rows(view).isNamed(former);
    boolean stays = named && replacements.of(id) == null;
    if (key[0] == KeyLayout.INODE && stays) {
      makeLike(id, former);
    } else if (key[0] == KeyLayout.INODE) {
      maybeOrphan(id);
    } else if (key[0] == KeyLayout.XATTR ? stays : named || !isOfMap(key, former)) {
      byte[] value = view.get(key);
      if (value == null) {
        state.delete(key);
      } else {
        state.put(key, value);
      }
    }
  }

  /**
   * Whether the row joins a file and a segment. The map of a deleted file is left to the reaper.
   */
  private static boolean isOfMap(byte[] key, Inode owner) {
    return owner != null && (key[0] == KeyLayout.LINK ? owner.isSegment() : owner.isRegular());
  }

  private void replace() {
    List<Long> files = replacements.files(cursorInode(), rowsLeft);
    for (long file : files) {
      long replacement = replacements.of(file).getObject();
      if (!tryEach(KeyLayout.links(file), link -> moveName(link, replacement))
          || !tryEach(KeyLayout.names(file), name -> moveSegment(name, replacement))) {
        return;
      }
      // The xattrs of one inode are limited, so one step takes them all.
      byte[] xattrs = KeyLayout.xattrs(file);
      for (byte[] key : keys(view, xattrs, Keys.endOf(xattrs), Integer.MAX_VALUE)) {
        state.put(KeyLayout.xattr(replacement, KeyLayout.nameIn(key)), view.get(key));
        rowsLeft--;
      }
      makeLike(replacement, new Rows(view).inode(file));
      maybeOrphan(file);
      replacements.remove(file);
      continueAt(KeyLayout.inode(file));
    }
    if (files.isEmpty()) {
      Change change = new Change(state, now);
      change.tagging(volume).beginAnew();
      change.save();
      become(Phase.DONE);
    }
  }

  private void discard() {
    List<Long> files = replacements.files(cursorInode(), rowsLeft);
    for (long file : files) {
      replacements.discard(file);
      continueAt(KeyLayout.inode(file));
    }
    if (files.isEmpty()) {
      become(Phase.FAILED);
    }
  }

  // ---- rows

  /** Gives a name to another file. The directory keeps its times and the order of its entries. */
  private void moveName(byte[] link, long file) {
    long directory = Keys.number(link, Keys.SECOND_ID);
    Dentry old = new Rows(state).dentry(directory, KeyLayout.nameInLink(link));
    new Dentry(old.name(), file, old.type(), old.position()).put(state, directory);
    state.delete(link);
  }

  private void moveSegment(byte[] name, long file) {
    Dentry entry = Dentry.ofName(KeyLayout.nameIn(name), state.get(name));
    entry.delete(state, owner(name));
    entry.put(state, file);
  }

  /** An inode without an object, such as a directory, comes back even if it was deleted. */
  private void makeLike(long id, Inode former) {
    Change change = new Change(state, now);
    Inode inode = change.inode(id);
    if (inode == null) {
      inode = change.create(id, volume, former.type());
    }
    inode.becomeLike(former);
    change.save();
    state.delete(KeyLayout.orphan(id));
  }

  private void maybeOrphan(long id) {
    Change change = new Change(state, now);
    Inode inode = change.inode(id);
    if (inode != null && !inode.isDead()) {
      change.dropAllLinks(inode);
      change.save();
    }
  }

  /** Has {@code remove} take each row with this prefix. Returns false if the step is full first. */
  private boolean tryEach(byte[] prefix, Consumer<byte[]> remove) {
    List<byte[]> keys = keys(state, prefix, Keys.endOf(prefix), rowsLeft);
    keys.forEach(remove);
    rowsLeft -= keys.size();
    return rowsLeft > 0;
  }

  private static List<byte[]> keys(KvReader rows, byte[] from, byte[] to, int max) {
    List<byte[]> keys = new ArrayList<>();
    rows.scan(from, to, (key, _) -> keys.size() < max && keys.add(key));
    return keys;
  }

  private static long owner(byte[] key) {
    return Keys.number(key, Keys.FIRST_ID);
  }

  // ---- the record

  private long cursorInode() {
    return revert.getCursor().isEmpty() ? 0 : owner(revert.getCursor().toByteArray());
  }

  private void continueAt(byte[] key) {
    revert.setCursor(ByteString.copyFrom(key));
  }

  private void fail(String why) {
    copies.clear();
    revert.setFailure(why);
    become(Phase.DISCARDING);
  }

  private void become(Phase next) {
    revert.setPhase(next).clearCursor();
  }
}
