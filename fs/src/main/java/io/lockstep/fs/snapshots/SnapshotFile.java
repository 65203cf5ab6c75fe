package io.lockstep.fs.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.segments.PieceReader;
import io.lockstep.replication.writes.Descriptor;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Layouts;
import java.nio.ByteBuffer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a file as they were at a snapshot. They are in the file itself until somebody may
 * write it, and then in an object that was copied before. This mount has no lease and does not hear
 * of that, so it asks the master after each read where the bytes are. If they are still in the same
 * object, nobody had written it (P16).
 *
 * <p>Guarded by its volatile field.
 */
final class SnapshotFile implements FileContent {
  /** The object with the bytes, and the present epoch of its set. */
  record Location(long object, long epoch) {}

  /** Asks the master which object has the bytes of the file as of the snapshot. */
  interface Place {
    Location now() throws Outcome;

    /** All bytes of the file if they were read together with other files, else null. */
    default byte @Nullable [] readAhead() throws Outcome {
      return null;
    }

    /** Whether the snapshot has a mount of its own. */
    default boolean isMounted() {
      return false;
    }
  }

  /** A question to the members about an object. */
  private interface Question {
    long ask(FileId object) throws Outcome;
  }

  private final Place place;
  private final Contents contents;
  private final long inode;
  private final long set;
  private final long size;
  private volatile long object;

  /** Null unless the file has several pieces. */
  private final @Nullable PieceReader pieces;

  SnapshotFile(Place place, Contents contents, long inode, AttributesReply found) {
    this(place, contents, inode, found, null);
  }

  SnapshotFile(
      Place place,
      Contents contents,
      long inode,
      AttributesReply found,
      @Nullable PieceReader pieces) {
    this.pieces = pieces;
    this.place = place;
    this.contents = contents;
    this.inode = inode;
    this.set = found.getAttributes().getSet();
    this.size = Layouts.objectSize(found.getAttributes());
    this.object = found.getObject();
  }

  @Override
  public long inode() {
    return inode;
  }

  @Override
  public Descriptor newDescriptor(boolean direct) {
    return new Descriptor(direct, 0);
  }

  @Override
  public int read(long offset, ByteBuffer target) throws Outcome {
    if (pieces != null) {
      return pieces.read(offset, target);
    }
    int total = 0;
    while (target.hasRemaining() && offset + total < size) {
      long left = Math.min(size - offset - total, Limits.PAYLOAD_BYTES_MAX);
      int length = (int) Math.min(left, target.remaining());
      readWhole(offset + total, target.slice().limit(length));
      target.position(target.position() + length);
      total += length;
    }
    return total;
  }

  private void readWhole(long offset, ByteBuffer target) throws Outcome {
    byte[] whole = place.readAhead();
    if (whole != null) {
      target.put(whole, (int) offset, target.remaining());
    } else if (ask(from -> contents.readObject(from, offset, target.duplicate()))
        < target.remaining()) {
      // The object had all bytes when the snapshot was made.
      throw new Outcome(ErrorCode.IO_ERROR, "a replica has lost bytes that a snapshot needs");
    }
  }

  /** Repeats the question until the answer is about the bytes of the snapshot. */
  private long ask(Question question) throws Outcome {
    while (true) {
      long asked = object;
      if (asked == 0) {
        throw new Outcome(
            ErrorCode.IO_ERROR, "the snapshot has lost this file in a metadata restore");
      }
      LongPredicate wasCurrent = contents.watchEpoch(set);
      long answer;
      try {
        answer = question.ask(new FileId(asked, set));
      } catch (Outcome e) {
        if (isStillIn(asked, wasCurrent)) {
          throw new Outcome(e.code(), "set " + set + " cannot give bytes that a snapshot needs");
        }
        continue;
      }
      if (isStillIn(asked, wasCurrent)) {
        return answer;
      }
    }
  }

  /** P16: if so, nobody was allowed to write that object, and the member had all its bytes. */
  private boolean isStillIn(long asked, LongPredicate wasCurrent) throws Outcome {
    Location now = place.now();
    object = now.object;
    return wasCurrent.test(now.epoch) && now.object == asked;
  }

  @Override
  public long seek(long offset, boolean hole) throws Outcome {
    if (pieces != null) {
      PieceReader.Sought sought = pieces.seek(offset, hole);
      while (!sought.found()) {
        sought = pieces.seek(sought.offset(), hole);
      }
      return sought.offset();
    }
    long found =
        offset >= size ? size : Math.min(size, ask(in -> contents.seekObject(in, offset, hole)));
    if (offset >= size || (!hole && found == size)) {
      throw new Outcome(ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS, "the file ends at " + size);
    }
    return found;
  }

  @Override
  public long write(long offset, ByteBuffer source, Durability durability, Descriptor descriptor)
      throws Outcome {
    throw readOnly();
  }

  @Override
  public Attributes truncate(long newSize, Caller caller) throws Outcome {
    throw readOnly();
  }

  @Override
  public Attributes setAttributes(SetAttributes request, Descriptor descriptor) throws Outcome {
    throw readOnly();
  }

  @Override
  public void allocate(
      long offset,
      long length,
      boolean keepSize,
      boolean punch,
      boolean zero,
      Descriptor descriptor)
      throws Outcome {
    throw readOnly();
  }

  private static Outcome readOnly() {
    return new Outcome(ErrorCode.READ_ONLY, "a snapshot cannot be changed");
  }

  @Override
  public boolean tryKeepPages(Descriptor descriptor) {
    return place.isMounted();
  }

  @Override
  public void flush(Descriptor descriptor) {}

  @Override
  public void fsync(Descriptor descriptor, boolean times) {}

  @Override
  public Attributes withHeldValues(Attributes fromMaster) {
    return fromMaster;
  }

  @Override
  public void close(Descriptor descriptor) {}
}
