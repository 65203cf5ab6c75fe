package io.lockstep.fs.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.snapshots.SnapshotFile.Location;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.AttributesReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.LocateObjects;
import io.lockstep.wire.message.LocateObjectsReply;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.posix.Layouts;
import java.util.List;

/**
 * One piece of a file in a snapshot (P26), and the object that had its bytes a moment ago. A file
 * without a layout is one piece. The place between two segments is a piece without bytes.
 * Immutable.
 *
 * @param place in the file
 * @param sizeBytes of the piece, as far as the file shows it; the rest of its place is a hole
 * @param inode the file or segment, with its number in {@link SnapshotTree}
 */
record StoredPiece(
    long fileBytes, Range place, long sizeBytes, long inode, long set, Location location) {
  /** Of an empty file. */
  static final StoredPiece NONE = hole(0, Range.ALL);

  private static StoredPiece hole(long fileBytes, Range place) {
    return new StoredPiece(fileBytes, place, 0, 0, 0, new Location(0, 0));
  }

  /** The piece that has this offset. */
  static StoredPiece find(MasterCalls master, long file, long offset) throws Outcome {
    if (!SnapshotTree.contains(file) || offset < 0) {
      throw new Outcome(
          ErrorCode.INVALID_ARGUMENT, "no snapshot has offset " + offset + " of inode " + file);
    }
    GetAttributes.Builder get = GetAttributes.newBuilder().setInode(SnapshotTree.plain(file));
    AttributesReply found =
        master.ask(SnapshotTree.query(file).setGetAttributes(get).build()).getAttributes();
    Attributes whole = found.getAttributes();
    long size = whole.getSize();
    if (whole.getType() != FileType.REGULAR) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, whole.getType() + " has no content");
    }
    if (offset >= size) {
      return hole(size, new Range(size, Long.MAX_VALUE));
    }
    Range place = whole.hasLayout() ? Layouts.piece(whole.getLayout(), offset) : Range.ALL;
    if (place.offset() > 0) {
      return findSegment(master, file, size, place);
    }
    return new StoredPiece(
        size,
        place,
        Math.min(size, Layouts.objectSize(whole)),
        file,
        whole.getSet(),
        new Location(found.getObject(), found.getEpoch()));
  }

  private static StoredPiece findSegment(MasterCalls master, long file, long size, Range place)
      throws Outcome {
    FindSegments.Builder find =
        FindSegments.newBuilder().setInode(SnapshotTree.plain(file)).setOffset(place.offset());
    List<Segment> next =
        master
            .ask(SnapshotTree.query(file).setFindSegments(find).build())
            .getSegments()
            .getSegmentsList();
    long first = next.isEmpty() ? Long.MAX_VALUE : next.getFirst().getOffset();
    if (first > place.offset()) {
      return hole(size, new Range(place.offset(), first));
    }
    Segment segment = next.getFirst();
    long inode = SnapshotTree.number(SnapshotTree.slot(file), segment.getInode());
    long shown = Math.min(segment.getSize(), size - place.offset());
    return new StoredPiece(size, place, shown, inode, segment.getSet(), locate(master, inode));
  }

  /** Where its bytes are now. */
  Location locate(MasterCalls master) throws Outcome {
    return locate(master, inode);
  }

  private static Location locate(MasterCalls master, long inode) throws Outcome {
    LocateObjects.Builder locate = LocateObjects.newBuilder().addInodes(SnapshotTree.plain(inode));
    LocateObjectsReply now =
        master.ask(SnapshotTree.query(inode).setLocateObjects(locate).build()).getLocateObjects();
    return new Location(now.getObjects(0), now.getEpoch());
  }

  /** 0 = it has no bytes, or has lost them in a restore (P34). */
  long object() {
    return location.object();
  }

  long epoch() {
    return location.epoch();
  }

  /** The offset in the file behind its last byte; 0 if it has none. */
  long dataEnd() {
    return sizeBytes == 0 ? 0 : place.offset() + sizeBytes;
  }

  boolean isHoleFrom(long offset) {
    return offset >= dataEnd();
  }

  /** Whether one member has this piece and the other, with their bytes at the same offsets. */
  boolean isBeside(StoredPiece other) {
    return object() != 0 && set == other.set && place.offset() == other.place.offset();
  }
}
