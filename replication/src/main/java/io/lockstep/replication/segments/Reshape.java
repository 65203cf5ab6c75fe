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
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Layouts;

/**
 * Changes the size of a file, or several of its pieces, while no other call uses it (P26). The size
 * leaves its tail only by a log entry:
 *
 * <pre>
 * write:   sync the tail -> log: no tail -> write, unseen -> sync -> log: new floor and tail
 * extend:  sync the tail -> log: no tail -> log: new floor and tail
 * shrink:  sync the tail -> log: new floor, no tail, later segments dropped -> trim -> sync -> log: tail
 * </pre>
 *
 * <p>The file is right after each step. A writer that finds no tail ends as a shrink does. Confined
 * to the caller's thread.
 */
final class Reshape {
  /** The change of one piece: {@code part} is in the file, and the piece begins at {@code base}. */
  interface PartChange {
    void apply(long base, Range part) throws Outcome;
  }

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
    if (!reshape.layout.get().hasTail() || reshape.layout.get().getDropping()) {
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
    long size = layout.size();
    persist(size);
    log(size, /* tail= */ false, /* drop= */ false, NOTHING);
    forEachPart(range, change);
    persist(size);
    log(range.end(), /* tail= */ true, /* drop= */ false, NOTHING);
  }

  /** Changes a range in a way that leaves the size of each piece beyond the end as it is. */
  void keepingSize(Range range, PartChange change) throws Outcome {
    if (!layout.isLogged() && range.end() > HeldLayout.room(layout.get())) {
      extend(layout.size(), NOTHING);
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

  /** Executes a request with a size, and returns the new attributes. */
  Attributes truncate(SetAttributes request) throws Outcome {
    return request.getSize() > layout.size()
        ? extend(request.getSize(), request)
        : shrink(request.getSize(), request);
  }

  private Attributes extend(long size, SetAttributes request) throws Outcome {
    persist(layout.size());
    // If the next entry is never logged, the next writer must find that out, and replace its label.
    log(layout.size(), /* tail= */ false, /* drop= */ false, NOTHING);
    return log(size, /* tail= */ true, /* drop= */ false, request);
  }

  private Attributes shrink(long size, SetAttributes request) throws Outcome {
    file.await(file.written()::release);
    persist(size);
    Attributes cut = log(size, /* tail= */ false, /* drop= */ true, request);
    if (request.hasSize()) {
      call.onVisibleChange();
    }
    while (layout.get().getDropping()) {
      file.session().onProgress();
      log(size, /* tail= */ false, /* drop= */ true, NOTHING);
    }
    long base = Layouts.lastPiece(cut.getLayout(), size);
    if (call.has(base) && file.rules().trimsBeforeTail()) {
      call.change(
          base,
          begun,
          (piece, scoped) ->
              piece.perform(Resize.ofPiece(piece.file(), size - base, scoped)).getSize());
    }
    persist(size);
    // The trim has moved the mtime.
    SetAttributes times =
        request.hasMtime()
            ? SetAttributes.newBuilder().setMtime(request.getMtime()).build()
            : NOTHING;
    return log(size, /* tail= */ true, /* drop= */ false, times);
  }

  /** Syncs and reports the piece in which a file of this size ends, and all behind it. */
  private void persist(long size) throws Outcome {
    long offset = Layouts.lastPiece(layout.get(), size);
    FileWrites head = file.head().file();
    if (file.rules().syncsBeforeFloor()) {
      if (offset == 0) {
        file.await(done -> head.sync(head.buffer().lastWrite(), false, done));
      }
      file.await(done -> file.written().sync(offset, false, done));
    }
    file.await(done -> file.written().report(offset, done));
  }

  private Attributes log(long floor, boolean tail, boolean drop, SetAttributes request)
      throws Outcome {
    if (!begun.hasItsLocks()) {
      throw new Outcome(ErrorCode.IO_ERROR, "a lock of this descriptor was lost");
    }
    FileLayout former = layout.get();
    FileLayout.Builder next = Layouts.geometry(former).toBuilder().setFloor(floor);

    // The log may never get this change, so the label must not hide what is written after it.
    PieceLabel label =
        file.label(
            0,
            next.clone()
                .setFloor(tail ? floor : former.getFloor())
                .setChanges(former.getChanges() + 1)
                .build());
    if (tail) {
      next.setTail(Layouts.lastPiece(former, floor));
    }
    SetAttributes change =
        request.toBuilder()
            .setInode(label.getFile())
            .setLayout(LayoutChange.newBuilder().setLayout(next).setDrop(drop))
            .build();
    Attributes logged = call.head().perform(new SetLayout(file.head().file(), change, label));
    if (drop) {
      file.map().clear();
      file.written().count(logged.getLayout());
    }
    layout.take(logged);
    return logged;
  }
}
