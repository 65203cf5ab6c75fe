package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.replication.writes.FileWrites;
import io.lockstep.replication.writes.Scope;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.posix.Layouts;
import java.nio.ByteBuffer;

/**
 * One write of at most a payload that the head cannot take alone. Immutable.
 *
 * @param offset -1 = at the end of the file
 * @param charged whether the quota has nothing more to say
 */
record SegmentedWrite(
    FileParts file,
    long offset,
    ByteBuffer bytes,
    Durability durability,
    boolean charged,
    Descriptor.Begun begun) {
  private static final long NOT_WRITTEN = -1;

  /** Returns the offset written at. */
  long run(HeldFlags.Guard guard) throws Outcome {
    Range pages = offset < 0 ? Range.NONE : new Range(offset, offset + bytes.remaining());
    long at =
        HeldCall.run(
            file,
            Holds.Access.WRITE,
            pages,
            call -> guard.isValid() ? tryOneSegment(call) : NOT_WRITTEN);
    if (at == NOT_WRITTEN) {
      at = HeldCall.run(file, Holds.Access.ALONE, pages, call -> writeAlone(call, guard));
    }
    FileWrites head = file.head().file();
    if (durability == Durability.DATA_AND_TIMES && head.buffer().timesNeedMaster()) {
      file.await(head.syncs()::syncTimes);
    }
    return at;
  }

  /** The tail gives an append its offset, so appends need not be alone. */
  private long tryOneSegment(HeldCall call) throws Outcome {
    checkEnd();
    FileLayout layout = file.layout().get();
    long base = offset < 0 ? layout.getTail() : Layouts.piece(layout, offset).offset();
    long within = offset < 0 ? offset : offset - base;
    // Only a call that is alone can tell whether its offset is the end of an append-only file.
    if (base == 0
        || !file.flags().get().allowWrite(offset < 0)
        || file.layout().place(layout, base, within, bytes.remaining(), file.layout().size() - base)
            < 0) {
      return NOT_WRITTEN;
    }
    try {
      long at = base + put(call, base, within, bytes.slice());
      file.layout().onWritten(at + bytes.remaining());
      return at;
    } catch (Outcome e) {
      if (e.code() != Scope.ELSEWHERE) {
        throw e;
      }
      return NOT_WRITTEN;
    }
  }

  private long writeAlone(HeldCall call, HeldFlags.Guard guard) throws Outcome {
    guard.check();
    checkEnd();
    Reshape reshape = Reshape.begin(call, begun);
    long at = offset < 0 ? file.layout().size() : offset;
    if (at > Limits.LARGE_FILE_BYTES_MAX - bytes.remaining()) {
      throw new Outcome(ErrorCode.FILE_TOO_BIG, "");
    }
    if (offset < 0) {
      begun.descriptor().appendsAt(at);
    }
    reshape.fill(
        new Range(at, at + bytes.remaining()),
        (base, part) -> {
          if (part.offset() > at) {
            RareBranch.WRITE_ACROSS_PIECES.reach();
          }
          put(
              call,
              base,
              part.offset() - base,
              bytes.slice(bytes.position() + (int) (part.offset() - at), (int) part.length()));
        });
    return at;
  }

  private void checkEnd() throws Outcome {
    if (begun.scope().isAtEnd()) {
      if (offset != file.layout().size()) {
        throw new Outcome(ErrorCode.CONFLICT, "the file does not end at " + offset);
      }
      begun.descriptor().appendsAt(offset);
    }
  }

  private long put(HeldCall call, long base, long within, ByteBuffer part) throws Outcome {
    return call.change(
        base,
        begun,
        (piece, scoped) -> {
          Piece.Charge charge =
              charged ? Piece.Charge.NONE : piece.charge(within, part.remaining());
          try {
            return piece.write(within, part, durability, scoped);
          } finally {
            charge.end();
          }
        });
  }
}
