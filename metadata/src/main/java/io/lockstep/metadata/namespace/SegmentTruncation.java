package io.lockstep.metadata.namespace;

import io.lockstep.core.Limits;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Cut;
import io.lockstep.wire.message.CutRest;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.List;
import java.util.Objects;

/**
 * Drops the segments beyond the floor of one file, with their bytes (P26). The first step is part
 * of the truncation. The segments that it leaves are the <em>rest</em>: they no longer count as
 * blocks of the file or against the quota, and the reaper has them dropped in further steps.
 *
 * <p>Only a mount's request clears {@code dropping}. So the mount knows all cuts before the file
 * grows, and the label that raises the floor has them. Confined to one mutation.
 */
final class SegmentTruncation {
  /**
   * A truncation adds up the blocks of so many remaining segments: all of the largest file, at the
   * default size. If more remain, it gets no rest, and the mount asks for each step.
   */
  static final int COUNTED_MAX = 16_384;

  private final Change change;
  private final Inode file;
  private final SegmentRows map;

  SegmentTruncation(Change change, Inode file) {
    this.change = change;
    this.file = file;
    this.map = new SegmentRows(change.transaction());
  }

  /**
   * Fewer for segments under 2 MiB, so that the tiny files of the simulator take several steps,
   * too.
   */
  static int dropsPerStep(FileLayout layout) {
    return (int) Math.min(Segments.DROPS_MAX, layout.getSegmentBytes() / Limits.BLOCK_BYTES);
  }

  /** The first file above this inode that may have a rest; 0 = none. */
  static long nextFile(KvReader state, long afterInode) {
    long[] found = {0};
    state.scan(
        Keys.after(KeyLayout.cutFile(afterInode)),
        Keys.endOf(KeyLayout.CUT_FILE),
        (key, _) -> {
          found[0] = Keys.number(key, Keys.FIRST_ID);
          return false;
        });
    return found[0];
  }

  /** One step for the reaper. Saving the change lists the file again if it still has a rest. */
  static void advance(Change change, long inode) {
    change.transaction().delete(KeyLayout.cutFile(inode));
    Inode file = change.inode(inode);
    if (file != null && file.layout().hasRest()) {
      new SegmentTruncation(change, file).dropFromRest();
    }
  }

  /** One step for the holder of the file's lease. */
  void cut() {
    long offset = SegmentTruncations.offset(file.layout(), file.layout().getFloor());
    if (file.layout().hasRest() && file.layout().getRest().getOffset() == offset) {
      dropFromRest();
      layout().setDropping(file.layout().hasRest());
      return;
    }
    layout().clearRest();
    long next = dropSome(offset, offset, change.rows().nextInode());
    layout().setDropping(next != 0);
    if (next != 0) {
      maybeLeaveRest(offset, next);
    }
  }

  private void maybeLeaveRest(long offset, long next) {
    List<Dentry> staying = map.before(file.id(), offset, COUNTED_MAX + 1);
    if (staying.size() <= COUNTED_MAX) {
      long stayingBytes =
          staying.stream()
              .map(entry -> change.rows().inode(entry.inode()))
              .filter(Objects::nonNull)
              .mapToLong(Inode::objectBytes)
              .sum();
      long cutBytes = Math.max(0, file.layout().getAllocated() - stayingBytes);
      layout().setRest(CutRest.newBuilder().setOffset(offset).setNext(next).setAllocated(cutBytes));
    }
  }

  /**
   * The cut must not rise to the next inode here: a restored master may run this before it finds
   * the segments that the file has got since the backup.
   */
  private void dropFromRest() {
    RareBranch.CUT_REST_DROPPED.reach();
    CutRest rest = file.layout().getRest();
    long next = dropSome(rest.getOffset(), rest.getNext(), 0);
    if (next == 0) {
      layout().clearRest();
    } else {
      layout().getRestBuilder().setNext(next);
    }
  }

  /**
   * Drops the first segments from {@code from} on. Returns the offset of the next one; 0 = none is
   * left.
   *
   * @param belowInode for the cut at {@code offset}. It rises to cover each dropped segment,
   *     because a clone or revert gives the rest new inodes.
   */
  private long dropSome(long offset, long from, long belowInode) {
    int max = dropsPerStep(file.layout());
    List<Dentry> entries = map.from(file.id(), from, max + 1);
    if (entries.isEmpty()) {
      return 0;
    }
    RareBranch.SEGMENTS_CUT.reach();
    Segments segments = new Segments(change);
    long below = belowInode;
    for (Dentry entry : entries.subList(0, Math.min(max, entries.size()))) {
      below = Math.max(below, entry.inode() + 1);
      segments.drop(file, entry);
    }
    Cut cut = Cut.newBuilder().setOffset(offset).setBelowInode(below).build();
    List<Cut> cuts = SegmentTruncations.union(file.layout().getCutsList(), List.of(cut));
    layout().clearCuts().addAllCuts(cuts);
    return entries.size() > max ? SegmentRows.offset(entries.get(max).name()) : 0;
  }

  private FileLayout.Builder layout() {
    return file.change().getLayoutBuilder();
  }
}
