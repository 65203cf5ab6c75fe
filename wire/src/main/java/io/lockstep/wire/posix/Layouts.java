package io.lockstep.wire.posix;

import io.lockstep.core.Limits;
import io.lockstep.core.Range;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.VolumeOptions;

/** Computes where the pieces of a large file lie, and which size they give it (P26). Immutable. */
public final class Layouts {
  public static final long SEGMENT_BYTES_DEFAULT = 4L << 30;
  public static final long SEGMENT_BYTES_MAX = 8L << 40;

  private Layouts() {}

  public static long segmentBytes(VolumeOptions options) {
    return options.hasSegmentBytes() ? options.getSegmentBytes() : SEGMENT_BYTES_DEFAULT;
  }

  public static boolean isSegmentSize(long bytes) {
    return bytes > 0 && bytes <= SEGMENT_BYTES_MAX && bytes % Limits.BLOCK_BYTES == 0;
  }

  /** How far a file of one piece may grow from this size. A segment size of 0 sets no limit. */
  public static long headBytes(long size, long segmentBytes) {
    return segmentBytes == 0
        ? Long.MAX_VALUE
        : Math.max(segmentBytes, size + Math.floorMod(-size, segmentBytes));
  }

  /** Whether the parts that a mount chooses fit together. */
  public static boolean isValid(FileLayout layout) {
    return isSegmentSize(layout.getSegmentBytes())
        && layout.getHeadBytes() > 0
        && (layout.getHeadBytes() % layout.getSegmentBytes() == 0
            || layout.getHeadBytes() == Limits.FILE_BYTES_MAX)
        && layout.getFloor() >= 0
        && layout.getFloor() <= Limits.LARGE_FILE_BYTES_MAX
        && (!layout.hasTail() || layout.getTail() == lastPiece(layout, layout.getFloor()));
  }

  /** Only the parts that never change. */
  public static FileLayout geometry(FileLayout layout) {
    return FileLayout.newBuilder()
        .setHeadBytes(layout.getHeadBytes())
        .setSegmentBytes(layout.getSegmentBytes())
        .build();
  }

  /** The label of the piece that begins at this offset of a file. */
  public static PieceLabel label(long file, long set, long offset, FileLayout layout) {
    FileLayout.Builder told = geometry(layout).toBuilder();
    if (offset == 0) {
      told.setFloor(layout.getFloor())
          .setChanges(layout.getChanges())
          .addAllCuts(layout.getCutsList());
      if (layout.hasTail()) {
        told.setTail(layout.getTail());
      }
    }
    return PieceLabel.newBuilder()
        .setFile(file)
        .setFileSet(set)
        .setOffset(offset)
        .setLayout(told)
        .build();
  }

  /** The range of the piece that has this offset. */
  public static Range piece(FileLayout layout, long offset) {
    if (offset < layout.getHeadBytes()) {
      return new Range(0, layout.getHeadBytes());
    }
    long start = offset - offset % layout.getSegmentBytes();
    return new Range(Math.max(start, layout.getHeadBytes()), start + layout.getSegmentBytes());
  }

  public static boolean isSegmentOffset(FileLayout layout, long offset) {
    return offset > 0
        && offset < Limits.LARGE_FILE_BYTES_MAX
        && piece(layout, offset).offset() == offset;
  }

  /** The offset of the piece that has the last byte of a file of this size. */
  public static long lastPiece(FileLayout layout, long size) {
    return piece(layout, size - 1).offset();
  }

  /** The size of the whole file. */
  public static long size(FileLayout layout, long headSize) {
    long tailEnd = layout.getTail() == 0 ? headSize : layout.getTail() + layout.getTailSize();
    return layout.hasTail() ? Math.max(layout.getFloor(), tailEnd) : layout.getFloor();
  }

  /** The bytes in the blocks of all segments that are not cut off. */
  public static long allocated(FileLayout layout) {
    return Math.max(0, layout.getAllocated() - layout.getRest().getAllocated());
  }

  /** Turns the attributes that the master stores into those that programs see. */
  public static Attributes whole(Attributes stored) {
    if (!stored.hasLayout()) {
      return stored;
    }
    FileLayout.Builder layout = stored.getLayout().toBuilder().setHeadSize(stored.getSize());
    if (stored.hasAllocated()) {
      layout.setHeadAllocated(stored.getAllocated());
    }
    return stored.toBuilder()
        .setLayout(layout)
        .setSize(size(stored.getLayout(), stored.getSize()))
        .setAllocated(Convert.allocated(stored) + allocated(stored.getLayout()))
        .build();
  }

  /** The attributes with size and blocks of the inode's own object, and without a layout. */
  public static Attributes ofObject(Attributes whole) {
    if (!whole.hasLayout()) {
      return whole;
    }
    FileLayout layout = whole.getLayout();
    Attributes.Builder own = whole.toBuilder().clearLayout().setSize(layout.getHeadSize());
    return (layout.hasHeadAllocated()
            ? own.setAllocated(layout.getHeadAllocated())
            : own.clearAllocated())
        .build();
  }

  /** The length of the inode's own object. */
  public static long objectSize(Attributes whole) {
    return whole.hasLayout() ? whole.getLayout().getHeadSize() : whole.getSize();
  }
}
