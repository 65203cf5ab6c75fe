package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.session.MountSession;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.Scope;
import io.lockstep.wire.message.AddSegment;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Segment;
import java.nio.ByteBuffer;

/**
 * One try of a call, under a hold of the file's lease. It finds the pieces, and lets them accept a
 * change only while that hold is valid. Confined to the caller's thread, but for its volatile
 * fields.
 */
final class HeldCall implements PieceReader.Source {
  interface Body<T> {
    T run(HeldCall call) throws Outcome;
  }

  /** A change of one piece, which passes {@code begun} on. Returns an offset in the piece. */
  interface Change {
    long apply(Piece piece, Descriptor.Begun begun) throws Outcome;
  }

  private interface Use {
    long apply(Piece piece) throws Outcome;
  }

  private final FileParts file;
  private final Holds.Hold hold;
  private final Holds.Access access;

  /**
   * Whether the call may have changed something that programs see, so that it cannot begin again.
   */
  private volatile boolean visible;

  /** Whether a step did not begin, because the hold was no longer valid. */
  private volatile boolean refused;

  /** Whether the try has ended after a step of work that the next one need not repeat. */
  private boolean paused;

  private HeldCall(FileParts file, Holds.Hold hold, Holds.Access access) {
    this.file = file;
    this.hold = hold;
    this.access = access;
  }

  /**
   * Runs the body, and again under the next lease if it lost this one before it had any effect.
   *
   * @param pages that the caller keeps locked
   */
  static <T> T run(FileParts file, Holds.Access access, Range pages, Body<T> body) throws Outcome {
    MountSession session = file.session();
    long deadlineNs = session.operationDeadlineNs();
    while (true) {
      try (Holds.Hold hold = file.holds().enter(access, pages)) {
        HeldCall call = new HeldCall(file, hold, access);
        session.waits().giveUpIf(hold::isOverdue);
        try {
          call.check();
          T result = body.run(call);
          if (access == Holds.Access.READ) {
            call.check();
          }
          return result;
        } catch (Outcome e) {
          if (call.paused) {
            session.onProgress();
            deadlineNs = session.operationDeadlineNs();
            continue;
          }
          call.onFailed(e);
          boolean repeatable =
              access == Holds.Access.READ ? !hold.isValid() : call.refused && !call.visible;
          if (!repeatable || deadlineNs - session.nowNs() <= 0) {
            throw hold.isOverdue()
                ? new Outcome(ErrorCode.IO_ERROR, "another mount has waited too long for the file")
                : e;
          }
        } finally {
          session.waits().giveUpIf(null);
        }
      }
    }
  }

  /** A change without an answer may still happen, and the size here would not show it. */
  private void onFailed(Outcome failure) {
    if (access != Holds.Access.READ && failure.code() == ErrorCode.TIMED_OUT) {
      file.session().run(file.head().file().lease()::abandon);
    }
  }

  private boolean admits() {
    boolean valid = visible ? hold.mayFinish() : hold.isValid();
    if (!valid) {
      refused = true;
    }
    return valid;
  }

  void check() throws Outcome {
    if (!admits()) {
      throw new Outcome(ErrorCode.IO_ERROR, "the lease of the file has ended");
    }
  }

  /** Begins the call again under a new hold, so that a recall waits for one step of long work. */
  void pause() throws Outcome {
    paused = true;
    throw new Outcome(ErrorCode.BUSY, "the call goes on under the next hold");
  }

  void onVisibleChange() {
    visible = true;
  }

  FileParts file() {
    return file;
  }

  Piece head() {
    return file.head()
        .under(op -> {
          if (admits()) {
            hold.run(op);
          } else {
            file.head().file().pages().waiters().remove(op);
            op.fail(ErrorCode.IO_ERROR);
          }
        });
  }

  PieceReader reader() {
    return new PieceReader(file.layout().get(), file.layout().size(), file.map(), this);
  }

  @Override
  public int read(Segment segment, long offset, ByteBuffer target) throws Outcome {
    return (int)
        use(
            segment,
            piece ->
                piece
                    .reads()
                    .readNow(
                        offset, target, target.remaining(), file.session().operationDeadlineNs()));
  }

  @Override
  public long seek(Segment segment, long offset, boolean hole) throws Outcome {
    return use(segment, piece -> piece.seek(offset, hole));
  }

  /** Whether there is a piece that begins at this offset. */
  boolean has(long base) throws Outcome {
    return base == 0 || file.map().at(base) != null;
  }

  /** Changes the piece that begins at this offset, and makes it if there is none. */
  long change(long base, Descriptor.Begun begun, Change change) throws Outcome {
    FileLayout layout = file.layout().get();
    return use(
        base == 0 ? PieceReader.HEAD : findOrAdd(base),
        piece -> {
          if (base != 0) {
            piece.file().accounts().shareWith(file.head().file().accounts());
            file.written().add(piece.file(), () -> file.label(base, layout));
          }
          long result = change.apply(piece, begun.within(scope(layout, base)));
          if (base != 0) {
            file.head().file().buffer().onSegmentWritten(file.session().wallTimeNs());
          }
          return result;
        });
  }

  private Segment findOrAdd(long base) throws Outcome {
    Segment segment = file.map().at(base);
    if (segment == null) {
      AddSegment.Builder add =
          AddSegment.newBuilder().setInode(file.head().file().buffer().inode()).setOffset(base);
      segment =
          file.session()
              .askAndWait(Request.newBuilder().setAddSegment(add))
              .getSegments()
              .getSegments(0);
      file.map().add(segment);
    }
    return segment;
  }

  private Scope scope(FileLayout layout, long base) {
    return new Scope() {
      @Override
      public boolean isValid() {
        return admits();
      }

      @Override
      public long base() {
        return base;
      }

      @Override
      public long place(long offset, long length, long size) {
        return offset < 0 ? file.layout().place(layout, base, offset, length, size) : offset;
      }
    };
  }

  /** To programs, a segment that does not answer is a bad range of a file that works. */
  private long use(Segment segment, Use use) throws Outcome {
    if (segment.getOffset() == 0) {
      return use.apply(head());
    }
    try {
      return use.apply(file.table().open(segment));
    } catch (Outcome e) {
      if (e.code().advice() == ErrorCode.Advice.FIX) {
        throw e;
      }
      onFailed(e);
      throw new Outcome(
          ErrorCode.IO_ERROR,
          "the segment at "
              + segment.getOffset()
              + " in set "
              + segment.getSet()
              + ": "
              + e.getMessage());
    } finally {
      file.table().close(segment);
    }
  }
}
