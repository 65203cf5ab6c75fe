package io.lockstep.replication.segments;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.posix.Layouts;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Reads a file of this size from its pieces. A place without a segment, and a piece behind its end,
 * read as zeros. Immutable.
 */
public record PieceReader(FileLayout layout, long size, SegmentMap map, Source source) {
  /** Stands for the head where a segment is expected. */
  public static final Segment HEAD = Segment.getDefaultInstance();

  /** Reads one piece like a file, at its own offsets. */
  public interface Source {
    int read(Segment piece, long offset, ByteBuffer target) throws Outcome;

    long seek(Segment piece, long offset, boolean hole) throws Outcome;
  }

  /**
   * @param found false = the search goes on at this offset
   */
  public record Sought(long offset, boolean found) {}

  /** Returns the number of bytes: fewer than asked only at the end of the file. */
  public int read(long offset, ByteBuffer target) throws Outcome {
    long end = Math.max(offset, Math.min(size, offset + target.remaining()));
    for (long at = offset; at < end; ) {
      Range place = Layouts.piece(layout, at);
      int length = (int) (Math.min(end, place.end()) - at);
      Segment piece = pieceAt(place);
      int count =
          piece == null ? 0 : source.read(piece, at - place.offset(), target.slice().limit(length));
      target.position(target.position() + count).put(new byte[length - count]);
      at += length;
    }
    return (int) (end - offset);
  }

  /** One step of lseek(2) for data or a hole: it asks one piece at most. */
  public Sought seek(long offset, boolean hole) throws Outcome {
    if (offset >= size) {
      throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "the file ends at " + size);
    }
    Range place = Layouts.piece(layout, offset).narrowedTo(0, size);
    long found = seekIn(place, offset, hole);
    if (found < place.end()) {
      return new Sought(found, true);
    }
    if (hole) {
      return new Sought(place.end(), place.end() == size);
    }
    Segment next = map.first(new Range(place.end(), size));
    return new Sought(next == null ? size : next.getOffset(), false);
  }

  private long seekIn(Range place, long offset, boolean hole) throws Outcome {
    Segment piece = pieceAt(place);
    long inHole = hole ? offset : place.end();
    try {
      return piece == null
          ? inHole
          : place.offset() + source.seek(piece, offset - place.offset(), hole);
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS) {
        throw e;
      }
      return inHole;
    }
  }

  private @Nullable Segment pieceAt(Range place) throws Outcome {
    return place.offset() == 0 ? HEAD : map.at(place.offset());
  }
}
