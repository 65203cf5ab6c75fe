package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Resize;
import io.lockstep.replication.writes.SetLayout;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.LayoutChange;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import org.jspecify.annotations.Nullable;

/**
 * Changes the size of a file, or several of its pieces, while no other call uses it (P26). The size
 * leaves its tail only by a log entry:
 *
 * <pre>
 * write:   sync the tail -> log: no tail -> write, unseen -> sync -> log: new floor and tail
 * extend:  sync the tail -> log: no tail -> log: new floor and tail
 * shrink:  sync the tail -> log: no tail -> log: new floor, cut -> trim -> sync -> log: tail
 * drop:    empty some segments behind the tail -> sync -> log: they are deleted
 * </pre>
 *
 * <p>A cut leaves the segments beyond the floor to the master, with their bytes. The mount empties
 * them itself only if it cannot cut. Either way, they leave the map before the file grows there.
 *
 * <p>The file is right after each step. A writer that finds no tail ends as a shrink does. The
 * head's label gets each layout before the log, so the members alone describe the file, too.
 * Confined to the caller's thread.
 */
final class Reshape {
  /** The change of one piece: {@code part} is in the file, and the piece begins at {@code base}. */
  interface PartChange {
    void apply(long base, Range part) throws Outcome;
  }

  private static final int DROPS_PER_STEP = 8;

  /** Further places in a file's list of cuts are kept for truncations that one step cannot drop. */
  private static final int SMALL_CUTS_MAX = SegmentTruncations.SMALL_MAX;

  private static final SetAttributes NOTHING = SetAttributes.getDefaultInstance();

  private final HeldCall call;
  private final FileParts file;
  private final HeldLayout layout;
  private final Descriptor.Begun begun;

  private Reshape(HeldCall call, Descriptor.Begun begun) {
    this.call = call;
    this.file = call.file();
    this.layout = file.layout();
    this.begun = begun;
  }

  /**
   * @param call under a hold that is alone
   */
  static Reshape begin(HeldCall call, Descriptor.Begun begun) throws Outcome {
    Reshape reshape = new Reshape(call, begun);
    if (!reshape.layout.get().hasTail()) {
      RareBranch.TAIL_RECOVERED.reach();
      reshape.shrink(reshape.layout.size(), NOTHING);
    }
    return reshape;
  }

  /** Changes a range, and makes the file at least so long. */
  void fill(Range range, PartChange change) throws Outcome {
    if (range.end() <= HeldLayout.room(layout.get())) {
      forEachPart(range, change);
      layout.onWritten(range.end());
      return;
    }
    RareBranch.TAIL_PASSED.reach();
    dropAll();
    long size = layout.size();
    persist(size);
    long room = HeldLayout.room(layout.get());
    log(withoutTail(size), NOTHING);
    if (range.offset() < room && size < room) {
      // The label has kept its tail, where a restore would show the first part of the change.
      log(withoutTail(size), NOTHING);
    }
    forEachPart(range, change);
    persist(size);
    log(withTail(range.end()), NOTHING);
  }

  /** Changes a range in a way that leaves the size of each piece beyond the end as it is. */
  void keepingSize(Range range, PartChange change) throws Outcome {
    if (range.end() > HeldLayout.room(layout.get())) {
      dropAll();
      if (!layout.isLogged()) {
        extend(layout.size(), NOTHING);
      }
    }
    forEachPart(range, change);
  }

  private void forEachPart(Range range, PartChange change) throws Outcome {
    FileLayout pieces = layout.get();
    for (long at = range.offset(); at < range.end(); ) {
      Range piece = Layouts.piece(pieces, at);
      change.apply(piece.offset(), range.narrowedTo(at, piece.end()));
      if (pieces.hasTail() || at < pieces.getFloor()) {
        call.onVisibleChange();
      }
      at = piece.end();
    }
  }

  /**
   * Executes a request with a size, and returns the new attributes. It may leave segments to drop.
   */
  Attributes truncate(SetAttributes request) throws Outcome {
    return request.getSize() > layout.size()
        ? extend(request.getSize(), request)
        : shrink(request.getSize(), request);
  }

  private Attributes extend(long size, SetAttributes request) throws Outcome {
    dropAll();
    persist(layout.size());
    log(withoutTail(layout.size()), NOTHING);
    return log(withTail(size), request);
  }

  private Attributes shrink(long size, SetAttributes request) throws Outcome {
    file.await(file.written()::release);
    persist(size);
    if (size < layout.size()) {
      // The head's label must have a lower floor before any byte is cut.
      log(withoutTail(layout.size()), NOTHING);
    }
    boolean cuts = mayCut(size);
    log(withoutTail(size).setCut(cuts), request);
    if (request.hasSize()) {
      call.onVisibleChange();
    }
    long base = Layouts.lastPiece(layout.get(), size);
    if (call.has(base)) {
      // The bytes beyond the floor must be gone before the file has a tail again.
      resize(base, size - base);
    }
    persist(size);
    LayoutChange.Builder done = withTail(size);
    done.getLayoutBuilder()
        .setDropping(cuts ? layout.get().getDropping() : firstFrom(size) != null);
    return log(done, timesOf(request));
  }

  private boolean mayCut(long floor) throws Outcome {
    if (layout.get().hasRest()) {
      return true;
    }
    long earlier =
        SegmentTruncations.countBefore(
            layout.get(), SegmentTruncations.offset(layout.get(), floor));
    return earlier < SegmentTruncations.MAX && (earlier < SMALL_CUTS_MAX || exceedsOneStep(floor));
  }

  private boolean exceedsOneStep(long floor) throws Outcome {
    Segment next = firstFrom(floor);
    for (int i = 0; next != null && i < DROPS_PER_STEP; i++) {
      next = firstFrom(next.getOffset() + 1);
    }
    return next != null;
  }

  /** The call must have had no effect yet, because it may begin again. */
  private void dropAll() throws Outcome {
    if (layout.get().getDropping() && dropSome(NOTHING).getLayout().getDropping()) {
      call.pause();
    }
  }

  /**
   * Deletes the first segments behind the tail. Without a cut, they are emptied before, because
   * their objects outlive them, for long if a snapshot keeps them. A restored master would show
   * their bytes in holes.
   *
   * @param truncation the request that has left them
   */
  Attributes dropSome(SetAttributes truncation) throws Outcome {
    long floor = layout.get().getFloor();
    LayoutChange.Builder change = withTail(floor);
    if (layout.get().getDropping() && mayCut(floor)) {
      file.await(file.written()::release);
      return log(change.setCut(true), timesOf(truncation));
    }
    Segment next = layout.get().getDropping() ? firstFrom(floor) : null;
    while (next != null && change.getDropsCount() < DROPS_PER_STEP) {
      // Otherwise a restore could bring back the bytes of the dropped segment.
      resize(next.getOffset(), 0);
      change.addDrops(next.getOffset());
      next = firstFrom(next.getOffset() + 1);
    }
    persist(floor);
    file.await(file.written()::release);
    change.getLayoutBuilder().setDropping(next != null);
    return log(change, timesOf(truncation));
  }

  private @Nullable Segment firstFrom(long offset) throws Outcome {
    return file.map().first(new Range(offset, Long.MAX_VALUE));
  }

  private void resize(long base, long size) throws Outcome {
    call.change(
        base,
        begun,
        (piece, scoped) -> piece.perform(Resize.ofPiece(piece.file(), size, scoped)).getSize());
  }

  /** Resizing a piece moves the mtime, so a chosen one is set again. */
  private static SetAttributes timesOf(SetAttributes request) {
    return request.hasMtime()
        ? SetAttributes.newBuilder().setMtime(request.getMtime()).build()
        : NOTHING;
  }

  /** Syncs and reports the piece in which a file of this size ends, and all behind it. */
  private void persist(long size) throws Outcome {
    long offset = Layouts.lastPiece(layout.get(), size);
    FileWrites head = file.head().file();
    if (offset == 0) {
      file.await(done -> head.syncs().sync(head.buffer().lastWrite(), false, done));
    }
    file.await(done -> file.written().sync(new Range(offset, Long.MAX_VALUE), false, done));
    file.await(done -> file.written().report(offset, done));
  }

  private LayoutChange.Builder withoutTail(long floor) {
    return LayoutChange.newBuilder()
        .setLayout(Layouts.geometry(layout.get()).toBuilder().setFloor(floor));
  }

  private LayoutChange.Builder withTail(long floor) {
    LayoutChange.Builder change = withoutTail(floor);
    change.getLayoutBuilder().setTail(Layouts.lastPiece(layout.get(), floor));
    return change;
  }

  private Attributes log(LayoutChange.Builder next, SetAttributes request) throws Outcome {
    if (!begun.hasItsLocks()) {
      throw new Outcome(ErrorCode.IO_ERROR, "a lock of this descriptor was lost");
    }
    FileLayout former = layout.get();
    // The log may never get this change. If it has a tail, writers then go on without a new label.
    FileLayout told = former.hasTail() ? former : next.getLayout();
    // A label gets only cuts that the log has, because a truncation that fails must lose nothing.
    PieceLabel label =
        file.label(
            0,
            told.toBuilder()
                .setChanges(former.getChanges() + 1)
                .clearCuts()
                .addAllCuts(former.getCutsList())
                .build());
    SetAttributes change = request.toBuilder().setInode(label.getFile()).setLayout(next).build();
    Attributes logged = call.head().perform(new SetLayout(file.head().file(), change, label));
    boolean drops = next.getCut() || next.getDropsCount() > 0;
    // The master drops a rest by itself.
    if (drops || former.hasRest()) {
      file.map().clear();
    }
    if (drops) {
      file.written().count(logged.getLayout());
    }
    layout.take(logged);
    return logged;
  }
}
