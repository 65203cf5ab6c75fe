package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Cut;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FindSegments;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Segment;
import io.lockstep.wire.message.SegmentsReply;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads the maps of large files. A segment is an entry of its file, so snapshots and clones treat
 * it like a name. Its name is its offset, big-endian. Its position is that offset in blocks.
 * Confined to one query or mutation.
 */
final class SegmentRows {
  private static final int PAGE_SEGMENTS = 64;

  private final KvReader state;
  private final Rows rows;

  SegmentRows(KvReader state) {
    this.state = state;
    this.rows = new Rows(state);
  }

  static Dentry entry(long offset, long segment) {
    return new Dentry(name(offset), segment, FileType.REGULAR, position(offset));
  }

  static long offset(ByteString name) {
    return Keys.number(name.toByteArray(), 0);
  }

  private static ByteString name(long offset) {
    return ByteString.copyFrom(Keys.numbers(offset));
  }

  private static long position(long offset) {
    return offset / Limits.BLOCK_BYTES;
  }

  @Nullable Dentry at(long file, long offset) {
    return rows.dentry(file, name(offset));
  }

  /** Up to {@code max} entries that begin at this offset or behind it. */
  List<Dentry> from(long file, long offset, int max) {
    List<Dentry> found = new ArrayList<>();
    state.scan(
        KeyLayout.name(file, name(offset)),
        Keys.endOf(KeyLayout.names(file)),
        (key, value) ->
            found.add(Dentry.ofName(KeyLayout.nameIn(key), value)) && found.size() < max);
    return found;
  }

  /** Up to {@code max} entries that begin before this offset. */
  List<Dentry> before(long file, long offset, int max) {
    List<Dentry> found = new ArrayList<>();
    state.scan(
        KeyLayout.names(file),
        KeyLayout.name(file, name(offset)),
        (key, value) ->
            found.add(Dentry.ofName(KeyLayout.nameIn(key), value)) && found.size() < max);
    return found;
  }

  /** Up to {@code max} entries that these cuts cover. */
  List<Dentry> coveredBy(long file, List<Cut> cuts, int max) {
    List<Dentry> found = new ArrayList<>();
    if (!cuts.isEmpty()) {
      state.scan(
          KeyLayout.name(file, name(cuts.getFirst().getOffset())),
          Keys.endOf(KeyLayout.names(file)),
          (key, value) -> {
            Dentry entry = Dentry.ofName(KeyLayout.nameIn(key), value);
            if (SegmentTruncations.covers(cuts, offset(entry.name()), entry.inode())) {
              found.add(entry);
            }
            return found.size() < max;
          });
    }
    return found;
  }

  /** An empty segment does not count: a newer one may have taken its place. */
  boolean hasAll(long file, FileLayout layout) {
    long covered = layout.getHeadBytes();
    for (Dentry entry : before(file, layout.getFloor(), SegmentTruncation.COUNTED_MAX)) {
      Inode segment = rows.inode(entry.inode());
      if (offset(entry.name()) != covered || segment == null || segment.size() == 0) {
        return false;
      }
      covered = Layouts.piece(layout, covered).end();
    }
    return covered >= layout.getFloor();
  }

  Reply find(FindSegments asked) {
    Inode file = rows.inode(asked.getInode());
    if (file == null || !file.hasLayout()) {
      return noLayout(asked.getInode());
    }
    List<Dentry> page = from(file.id(), asked.getOffset(), PAGE_SEGMENTS);
    SegmentsReply.Builder reply = SegmentsReply.newBuilder().setEnd(page.size() < PAGE_SEGMENTS);
    for (Dentry entry : page) {
      Inode segment = rows.inode(entry.inode());
      if (segment == null) {
        // A revert has dropped it, because the file is deleted.
        return noLayout(file.id());
      }
      reply.addSegments(describe(offset(entry.name()), segment));
    }
    return Reply.newBuilder().setSegments(reply).build();
  }

  static Segment describe(long offset, Inode segment) {
    return Segment.newBuilder()
        .setOffset(offset)
        .setInode(segment.id())
        .setSet(segment.set())
        .setSize(segment.size())
        .build();
  }

  static Reply noLayout(long file) {
    return CommonReplies.refused(
        ErrorCode.STALE_HANDLE, "inode " + file + " is gone, or has no segments");
  }
}
