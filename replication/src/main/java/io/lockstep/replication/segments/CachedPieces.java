package io.lockstep.replication.segments;

import io.lockstep.core.Check;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.replication.reads.FileReads;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.posix.Layouts;
import java.nio.ByteBuffer;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * One read of a large file that sends no message and changes nothing. Confined to the replication
 * agent.
 */
final class CachedPieces implements PieceReader.Source {
  private final FileParts file;
  private final LongFunction<@Nullable FileReads> segments;
  private boolean missed;

  CachedPieces(FileParts file, LongFunction<@Nullable FileReads> segments) {
    this.file = file;
    this.segments = segments;
  }

  /** Returns the number of bytes, or -1 unless they are cached and in one piece. */
  int peek(long offset, ByteBuffer target) {
    if (!file.holds().admitsReads()) {
      return -1;
    }
    PieceReader reader =
        new PieceReader(file.layout().get(), file.layout().size(), file.map(), this);
    Range place = Layouts.piece(reader.layout(), offset);
    boolean placed =
        offset >= reader.size() || place.offset() == 0 || file.map().knows(place.offset());
    if (!placed || offset + target.remaining() > place.end()) {
      return -1;
    }
    try {
      int count = reader.read(offset, target);
      return missed ? -1 : count;
    } catch (Outcome e) {
      throw Check.unreachable("a read without a message has failed: %s", e);
    }
  }

  @Override
  public int read(Segment piece, long offset, ByteBuffer target) {
    FileReads reads =
        piece.getOffset() == 0 ? file.head().reads() : segments.apply(piece.getInode());
    int count = reads == null ? -1 : reads.peek(offset, target);
    missed = count < 0;
    return missed ? target.remaining() : count;
  }

  @Override
  public long seek(Segment piece, long offset, boolean hole) {
    throw Check.unreachable("a read does not seek");
  }
}
