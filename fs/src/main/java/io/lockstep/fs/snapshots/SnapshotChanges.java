package io.lockstep.fs.snapshots;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.replication.members.FileId;
import io.lockstep.replication.members.ReadRunner;
import io.lockstep.replication.reads.ObjectReads;
import io.lockstep.wire.message.ByteRange;
import io.lockstep.wire.message.DiffObjects;
import io.lockstep.wire.message.DiffObjectsReply;
import io.lockstep.wire.message.DigestObject;
import io.lockstep.wire.message.DigestObjectReply;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListChangesReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Tells what differs between snapshots of the session's volume, without fetching their bytes. Files
 * have the numbers of {@link SnapshotTree}. Each call blocks for one limited step, and its result
 * says where the next one begins.
 *
 * <p>As in {@link SnapshotFile}, an answer of a member counts only if the master afterwards still
 * names the same objects (P16). Immutable.
 */
public final class SnapshotChanges {
  private static final int UNIT = Limits.DIGEST_BYTES;

  /** The most that one step calls changed because its base is unreadable. */
  private static final int STEP_BYTES = 16 * UNIT;

  /**
   * A copy of the base equals the target up to {@code end} once it has the target's size, and these
   * changes. Immutable.
   *
   * @param data must be copied
   * @param holes must be punched
   */
  public record Difference(List<Range> data, List<Range> holes, long end) {}

  /**
   * The SHA-256 of each MiB of a file up to {@code end}, without those that have only zeros. They
   * do not depend on pieces or holes. Immutable.
   */
  public record Digests(SortedMap<Long, ByteString> byOffset, long end) {}

  /** Gives one step of {@link #digest} by reading the bytes. */
  public interface Reader {
    Digests read(long file, long offset, long end) throws Outcome;
  }

  private final MasterCalls master;
  private final ObjectReads objects;
  private final Reader reader;

  public SnapshotChanges(MasterCalls master, ObjectReads objects, Reader reader) {
    this.master = master;
    this.objects = objects;
    this.reader = reader;
  }

  public ListChangesReply list(ListChanges request) throws Outcome {
    return master.ask(Request.newBuilder().setListChanges(request).build()).getListChanges();
  }

  /**
   * The first differences from {@code offset} on. The last step ends at the size of the target.
   *
   * @param baseFile 0 = an empty file
   */
  public Difference diff(long baseFile, long targetFile, long offset) throws Outcome {
    while (true) {
      StoredPiece target = StoredPiece.find(master, targetFile, offset);
      StoredPiece base =
          baseFile == 0 ? StoredPiece.NONE : StoredPiece.find(master, baseFile, offset);
      long end = Math.min(target.fileBytes(), Math.min(target.place().end(), base.place().end()));
      Difference found = tryDiff(base, target, new Range(Math.min(offset, end), end));
      if (found != null) {
        return found;
      }
    }
  }

  private @Nullable Difference tryDiff(StoredPiece base, StoredPiece target, Range range)
      throws Outcome {
    if (target.isHoleFrom(range.offset())) {
      Range hole = range.narrowedTo(0, base.dataEnd());
      return new Difference(List.of(), hole.isEmpty() ? List.of() : List.of(hole), range.end());
    }
    if (!base.isBeside(target)) {
      return tryAskDiff(base, target, range, List.of(target));
    }
    if (base.object() == target.object() && base.sizeBytes() == target.sizeBytes()) {
      return new Difference(List.of(), List.of(), range.end());
    }
    try {
      return tryAskDiff(base, target, range, List.of(target, base));
    } catch (Outcome e) {
      if (e.code() != ErrorCode.CORRUPT && e.code() != ErrorCode.IO_ERROR) {
        throw e;
      }
      // A program may have overwritten the very blocks that are damaged in the base.
      Range part = range.narrowedTo(0, range.blocks().offset() + STEP_BYTES);
      return tryAskDiff(base, target, part, List.of(target));
    }
  }

  /**
   * @param read the pieces that the member reads
   */
  private @Nullable Difference tryAskDiff(
      StoredPiece base, StoredPiece target, Range range, List<StoredPiece> read) throws Outcome {
    long start = target.place().offset();
    DiffObjects.Builder diff =
        DiffObjects.newBuilder()
            .setSize(target.sizeBytes())
            .setBase(read.size() > 1 ? base.object() : 0)
            .setBaseSize(Math.max(0, base.dataEnd() - start))
            .setOffset(range.blocks().offset() - start)
            .setEnd(range.end() - start);
    Reply reply =
        tryAsk(read, where -> Request.newBuilder().setDiffObjects(diff.setContext(where)).build());
    if (reply == null) {
      return null;
    }
    DiffObjectsReply found = reply.getDiffObjects();
    return new Difference(
        inFile(found.getDataList(), start),
        inFile(found.getHolesList(), start),
        start + found.getEnd());
  }

  private static List<Range> inFile(List<ByteRange> ranges, long start) {
    return ranges.stream()
        .map(range -> new Range(start + range.getOffset(), start + range.getEnd()))
        .toList();
  }

  /**
   * The first digests of a range, which ends with the file at the latest.
   *
   * @param file may also be a live one, which this client then reads under a lease
   * @param offset a multiple of 1 MiB
   */
  public Digests digest(long file, long offset, long end) throws Outcome {
    if (!SnapshotTree.contains(file)) {
      return reader.read(file, offset, end);
    }
    while (true) {
      StoredPiece piece = StoredPiece.find(master, file, offset);
      long last = Math.min(end, piece.fileBytes());
      long placeEnd = piece.place().end();
      long stop = last <= placeEnd ? last : placeEnd - placeEnd % UNIT;
      if (offset < last && stop <= offset) {
        // This MiB lies in several pieces.
        return reader.read(file, offset, Math.min(last, offset + UNIT));
      }
      Digests found =
          offset >= last || piece.isHoleFrom(offset)
              ? new Digests(new TreeMap<>(), stop)
              : tryAskDigests(piece, new Range(offset, stop));
      if (found != null) {
        return found;
      }
    }
  }

  private @Nullable Digests tryAskDigests(StoredPiece piece, Range range) throws Outcome {
    long start = piece.place().offset();
    DigestObject.Builder digest =
        DigestObject.newBuilder()
            .setSize(piece.sizeBytes())
            .setOffset(range.offset() - start)
            .setEnd(range.end() - start);
    Reply reply =
        tryAsk(
            List.of(piece),
            where -> Request.newBuilder().setDigestObject(digest.setContext(where)).build());
    if (reply == null) {
      return null;
    }
    SortedMap<Long, ByteString> found = new TreeMap<>();
    for (DigestObjectReply.Digest each : reply.getDigestObject().getDigestsList()) {
      found.put(start + each.getOffset(), each.getSha256());
    }
    return new Digests(found, start + reply.getDigestObject().getEnd());
  }

  /** Asks about the first piece. Null if a program may have written one of them meanwhile (P16). */
  private @Nullable Reply tryAsk(List<StoredPiece> read, ReadRunner.Question question)
      throws Outcome {
    StoredPiece first = read.getFirst();
    if (first.object() == 0) {
      throw new Outcome(
          ErrorCode.IO_ERROR, "the snapshot has lost this file in a metadata restore");
    }
    // A member that is in step at these epochs has all bytes of the objects.
    read.forEach(piece -> objects.onEpochNamed(piece.set(), piece.epoch()));
    Reply reply;
    try {
      reply = objects.ask(new FileId(first.object(), first.set()), question);
    } catch (Outcome e) {
      if (areUnwritten(read)) {
        throw new Outcome(
            e.code(), "set " + first.set() + " cannot give bytes that a snapshot needs");
      }
      return null;
    }
    return areUnwritten(read) ? reply : null;
  }

  private boolean areUnwritten(List<StoredPiece> read) throws Outcome {
    for (StoredPiece piece : read) {
      if (piece.locate(master).object() != piece.object()) {
        return false;
      }
    }
    return true;
  }
}
