package io.lockstep.storage.marks;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.posix.Layouts;
import java.nio.ByteBuffer;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Encodes and decodes {@link ObjectMarks} as stored, big-endian. The store appends a checksum.
 *
 * <pre>
 * u8  version: 1, or 2 if regions follow
 * u8  flags: 1 tombstone, 2 present, 4 healing, 8 dirty, 16 lost (beside healing),
 *            32 missing (beside healing), 64 labelled,
 *     128 the label has no tail (beside labelled)
 * u64 newest.term   u64 newest.sequence
 * u64 versions      u64 size
 * if dirty:  u64 token.term  u64 token.sequence  u64 cycle  u32 layer
 * u8  count of pending marks, each:  u32 member  u64 version  u64 epoch
 * if version 2, the regions of the intent, and then the missed ones:
 *   u16 count of ranges, each:  u32 first block  u32 block behind the last (2^32 - 1 = no end)
 * if labelled: u64 file  u64 its set  u64 offset  u64 head bytes  u64 segment bytes  u64 floor  u64 changes
 * if the label has cuts: u8 count, each:  u64 offset  u64 below inode
 * </pre>
 *
 * <p>The marks of version 1 speak of the whole object.
 *
 * <p>Immutable.
 */
public final class MarksFormat {
  private static final int PLAIN = 1;
  private static final int WITH_REGIONS = 2;
  private static final int TOMBSTONE = 1;
  private static final int PRESENT = 2;
  private static final int HEALING = 4;
  private static final int DIRTY = 8;
  private static final int LOST = 16;
  private static final int MISSING = 32;
  private static final int LABELLED = 64;
  private static final int NO_TAIL = 128;
  private static final int LABEL_BYTES = 7 * 8;
  private static final int CUT_BYTES = 2 * 8;
  private static final int FIXED_BYTES = 2 + 4 * 8 + 1;
  private static final int DIRTY_BYTES = 3 * 8 + 4;
  private static final int PENDING_BYTES = 4 + 2 * 8;

  /** The cuts that a label can hold. */
  public static final int CUTS_MAX = 255;

  /** A set remembers ids of former members, so there may be more marks than members. */
  private static final int PENDING_MAX = Limits.MEMBERS_MAX * 16;

  private MarksFormat() {}

  public static byte[] encode(ObjectMarks marks) {
    DirtyMark dirty = marks.dirty();
    byte[] regions = regions(marks);
    ByteBuffer bytes =
        ByteBuffer.allocate(
            FIXED_BYTES
                + (dirty == null ? 0 : DIRTY_BYTES)
                + marks.pending().size() * PENDING_BYTES
                + regions.length
                + (marks.hasLabel() ? labelBytes(marks.label()) : 0));
    int flags =
        (marks.tombstone() ? TOMBSTONE : 0)
            | (marks.present() ? PRESENT : 0)
            | (marks.healing() ? HEALING : 0)
            | (marks.copy() == Copy.LOST ? LOST : 0)
            | (marks.isMissing() ? MISSING : 0)
            | (marks.hasLabel() ? LABELLED : 0)
            | (marks.hasLabel() && !marks.label().getLayout().hasTail() ? NO_TAIL : 0)
            | (dirty != null ? DIRTY : 0);
    bytes.put((byte) (regions.length == 0 ? PLAIN : WITH_REGIONS)).put((byte) flags);
    putToken(bytes, marks.newest());
    bytes.putLong(marks.versions()).putLong(marks.size());
    if (dirty != null) {
      putToken(bytes, dirty.token());
      bytes.putLong(dirty.cycle()).putInt(dirty.layer());
    }
    bytes.put((byte) marks.pending().size());
    marks
        .pending()
        .forEach(
            (member, mark) -> bytes.putInt(member).putLong(mark.version()).putLong(mark.epoch()));
    bytes.put(regions);
    if (marks.hasLabel()) {
      putLabel(bytes, marks.label());
    }
    return bytes.array();
  }

  private static int labelBytes(PieceLabel label) {
    int cuts = label.getLayout().getCutsCount();
    return LABEL_BYTES + (cuts == 0 ? 0 : 1 + cuts * CUT_BYTES);
  }

  private static void putLabel(ByteBuffer bytes, PieceLabel label) {
    FileLayout layout = label.getLayout();
    bytes.putLong(label.getFile()).putLong(label.getFileSet()).putLong(label.getOffset());
    bytes.putLong(layout.getHeadBytes()).putLong(layout.getSegmentBytes());
    bytes.putLong(layout.getFloor()).putLong(layout.getChanges());
    if (layout.getCutsCount() > 0) {
      bytes.put((byte) layout.getCutsCount());
      layout
          .getCutsList()
          .forEach(cut -> bytes.putLong(cut.getOffset()).putLong(cut.getBelowInode()));
    }
  }

  private static PieceLabel label(ByteBuffer bytes, boolean hasTail) throws Outcome {
    if (bytes.remaining() < LABEL_BYTES) {
      throw new Outcome(ErrorCode.CORRUPT, "a record of marks ends in its label");
    }
    PieceLabel.Builder label =
        PieceLabel.newBuilder()
            .setFile(bytes.getLong())
            .setFileSet(bytes.getLong())
            .setOffset(bytes.getLong())
            .setLayout(
                FileLayout.newBuilder()
                    .setHeadBytes(bytes.getLong())
                    .setSegmentBytes(bytes.getLong())
                    .setFloor(bytes.getLong())
                    .setChanges(bytes.getLong()));
    FileLayout layout = label.getLayout();
    if (hasTail && Layouts.isValid(layout)) {
      label.getLayoutBuilder().setTail(Layouts.lastPiece(layout, layout.getFloor()));
    }
    if (bytes.hasRemaining()) {
      int count = bytes.get() & 0xff;
      if (count == 0 || bytes.remaining() < count * CUT_BYTES) {
        throw new Outcome(ErrorCode.CORRUPT, "a record of marks says " + count + " cuts");
      }
      for (int i = 0; i < count; i++) {
        label
            .getLayoutBuilder()
            .addCutsBuilder()
            .setOffset(bytes.getLong())
            .setBelowInode(bytes.getLong());
      }
    }
    return label.build();
  }

  /** Empty if version 1 says the same. */
  private static byte[] regions(ObjectMarks marks) {
    MarkedRegions stored = MarkedRegions.stored(marks.regions().intent(), marks.regions().missed());
    if (stored.equals(marks.withoutRegions().regions())) {
      return new byte[0];
    }
    byte[] intent = stored.intent().encode();
    byte[] missed = stored.missed().encode();
    return ByteBuffer.allocate(intent.length + missed.length).put(intent).put(missed).array();
  }

  /** Decodes stored marks; CORRUPT or WRONG_VERSION if {@code stored} is invalid. */
  public static ObjectMarks decode(byte[] stored) throws Outcome {
    if (stored.length < FIXED_BYTES) {
      throw new Outcome(ErrorCode.CORRUPT, "a record of marks has " + stored.length + " bytes");
    }
    ByteBuffer bytes = ByteBuffer.wrap(stored);
    int version = bytes.get();
    if (version != PLAIN && version != WITH_REGIONS) {
      throw new Outcome(
          ErrorCode.WRONG_VERSION,
          "a record of marks has format " + version + ", known are up to " + WITH_REGIONS);
    }
    int flags = bytes.get();
    Token newest = token(bytes);
    long versions = bytes.getLong();
    long size = bytes.getLong();
    int dirtyBytes = (flags & DIRTY) != 0 ? DIRTY_BYTES : 0;
    if (bytes.remaining() < dirtyBytes + 1) {
      throw new Outcome(ErrorCode.CORRUPT, "a record of marks ends in its dirty mark");
    }
    DirtyMark dirty =
        dirtyBytes == 0 ? null : new DirtyMark(token(bytes), bytes.getLong(), bytes.getInt());
    int count = bytes.get() & 0xff;
    if (count > PENDING_MAX || bytes.remaining() < count * PENDING_BYTES) {
      throw new Outcome(ErrorCode.CORRUPT, "a record of marks says " + count + " pending marks");
    }
    SortedMap<Integer, Pending> pending = new TreeMap<>();
    for (int i = 0; i < count; i++) {
      pending.put(bytes.getInt(), new Pending(bytes.getLong(), bytes.getLong()));
    }
    ObjectMarks marks =
        new ObjectMarks(
            newest,
            dirty,
            pending,
            versions,
            (flags & TOMBSTONE) != 0,
            copy(flags),
            (flags & PRESENT) != 0,
            size);
    if (version == WITH_REGIONS) {
      marks = marks.withRegions(MarkedRegions.stored(Regions.decode(bytes), Regions.decode(bytes)));
    }
    if ((flags & LABELLED) != 0) {
      marks = marks.withLabel(label(bytes, (flags & NO_TAIL) == 0));
    }
    if (bytes.hasRemaining()) {
      throw new Outcome(
          ErrorCode.CORRUPT, "a record of marks has " + bytes.remaining() + " bytes too many");
    }
    return marks;
  }

  private static Copy copy(int flags) {
    if ((flags & HEALING) == 0) {
      return Copy.WHOLE;
    }
    if ((flags & MISSING) != 0) {
      return Copy.MISSING;
    }
    return (flags & LOST) == 0 ? Copy.HALF : Copy.LOST;
  }

  private static void putToken(ByteBuffer bytes, Token token) {
    bytes.putLong(token.term()).putLong(token.sequence());
  }

  private static Token token(ByteBuffer bytes) {
    return new Token(bytes.getLong(), bytes.getLong());
  }
}
