package io.lockstep.replication.segments;

import io.lockstep.core.Limits;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Scope;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.posix.Layouts;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The layout and size of a file under its latest lease. As a {@link Scope}, it admits the changes
 * that concern the head alone: those need no hold. The layout changes only while no change can be
 * accepted. Guarded by its volatile and atomic fields.
 */
final class HeldLayout implements Scope {
  private final FileWrites head;

  /** The size, but for the growth of a head that is the tail. */
  private final AtomicLong end = new AtomicLong();

  /** Null while the file has one piece. */
  private volatile @Nullable FileLayout logged;

  private volatile boolean expected;

  HeldLayout(FileWrites head) {
    this.head = head;
  }

  void take(Attributes attributes) {
    end.set(attributes.getSize());
    logged = attributes.hasLayout() ? attributes.getLayout() : null;
    if (head.buffer().isOwned()) {
      head.buffer().onLayoutChanged();
    }
  }

  boolean isLogged() {
    return logged != null;
  }

  /** The next lease will bring a layout. */
  void expect() {
    expected = true;
  }

  boolean isExpected() {
    return expected || logged != null;
  }

  /** For a file of one piece, the layout that it would get now. */
  FileLayout get() {
    FileLayout layout = logged;
    if (layout != null) {
      return layout;
    }
    GrowthTerms terms = terms();
    return FileLayout.newBuilder()
        .setHeadBytes(headBytes(head.buffer().size(), terms))
        .setSegmentBytes(withinPiece(terms.getSegmentBytes()))
        .setTail(0)
        .build();
  }

  /** A caller without a hold reads again if the layout changes meanwhile. */
  long size() {
    while (true) {
      FileLayout layout = logged;
      long headSize = head.buffer().size();
      long size = layout == null ? headSize : Math.max(end.get(), Layouts.size(layout, headSize));
      if (Objects.equals(layout, logged)) {
        return size;
      }
    }
  }

  /** A piece has accepted bytes up to this offset of the file, and they are not hidden. */
  void onWritten(long offset) {
    end.accumulateAndGet(offset, Math::max);
    head.buffer().onLayoutChanged();
  }

  /** Up to where the file can be written without a change of its layout. */
  static long room(FileLayout layout) {
    return layout.hasTail() ? Layouts.piece(layout, layout.getTail()).end() : 0;
  }

  /** See {@link Scope#place}, for the piece that begins at {@code base}. */
  long place(FileLayout layout, long base, long offset, long length, long size) {
    long at = offset >= 0 ? offset : Math.max(size, layout.getFloor() - base);
    long limit =
        Math.min(
            Math.min(room(layout), Layouts.piece(layout, base).end()), Limits.LARGE_FILE_BYTES_MAX);
    return base + at + length <= limit ? at : -1;
  }

  @Override
  public long place(long offset, long length, long size) {
    FileLayout layout = logged;
    if (layout != null) {
      return place(layout, 0, offset, length, size);
    }
    long at = offset < 0 ? size : offset;
    return length == 0 || mayReshape(at + length, size) ? at : -1;
  }

  @Override
  public boolean mayReshape(long newEnd, long size) {
    return logged == null && newEnd <= headBytes(size, terms());
  }

  private static long headBytes(long size, GrowthTerms terms) {
    return withinPiece(Layouts.headBytes(size, terms.getSegmentBytes()));
  }

  private static long withinPiece(long bytes) {
    return Math.min(bytes, Limits.FILE_BYTES_MAX);
  }

  private GrowthTerms terms() {
    return head.shared().session().growth();
  }
}
