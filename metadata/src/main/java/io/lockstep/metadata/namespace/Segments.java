package io.lockstep.metadata.namespace;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AddSegment;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CutRest;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LayoutChange;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SegmentsReply;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.Timestamp;
import io.lockstep.wire.message.TokenMessage;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import io.lockstep.wire.posix.WriterTokens;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Changes the layouts and maps of large files (P26). Confined to one mutation. */
final class Segments {
  static final int DROPS_MAX = 512;
  private static final int MODE = 0600;

  private final Change change;
  private final SegmentRows map;

  Segments(Change change) {
    this.change = change;
    this.map = new SegmentRows(change.transaction());
  }

  /**
   * @param set for the segment, if it is new; 0 = none has an inode left
   */
  Reply add(AddSegment asked, long set) {
    Inode file = change.inode(asked.getInode());
    long offset = asked.getOffset();
    if (file == null || !file.hasLayout()) {
      return SegmentRows.noLayout(asked.getInode());
    }
    if (!Layouts.isSegmentOffset(file.layout(), offset)) {
      return CommonReplies.refused(ErrorCode.BAD_REQUEST, "no segment begins at " + offset);
    }
    if (file.layout().hasRest() && offset >= file.layout().getRest().getOffset()) {
      // Only a late request asks for this. The steps that drop the rest might miss the new segment.
      return CommonReplies.refused(ErrorCode.BAD_REQUEST, "the file has been cut below " + offset);
    }
    Inode segment = at(file, offset);
    if (segment == null && set == 0) {
      return CommonReplies.refused(ErrorCode.NO_SPACE);
    }
    if (segment == null) {
      RareBranch.SEGMENT_ADDED.reach();
      segment = change.create(file.volume(), FileType.REGULAR);
      attach(file, offset, segment, set);
    }
    return Reply.newBuilder()
        .setSegments(SegmentsReply.newBuilder().addSegments(SegmentRows.describe(offset, segment)))
        .build();
  }

  @Nullable Inode at(Inode file, long offset) {
    Dentry entry = map.at(file.id(), offset);
    return entry == null ? null : change.inode(entry.inode());
  }

  /** Makes a new, empty inode a segment. */
  void attach(Inode file, long offset, Inode segment, long set) {
    segment.change().setSegment(true).setMode(MODE).setSet(set);
    change.transaction().put(KeyLayout.setIndex(set, segment.id()), KeyLayout.NOTHING);
    SegmentRows.entry(offset, segment.id()).put(change.transaction(), file.id());
  }

  /** Executes a request with a {@code LayoutChange}, but for its cut. The head keeps its size. */
  ErrorCode changeLayout(Inode file, SetAttributes asked) {
    FileLayout next = asked.getLayout().getLayout();
    boolean fits =
        file.hasLayout()
            ? Layouts.geometry(next).equals(Layouts.geometry(file.layout()))
            : file.size() <= next.getHeadBytes();
    if (Convert.token(asked.getToken()).isOlderThan(file.sizeToken())) {
      return ErrorCode.STALE_TOKEN;
    }
    List<Long> drops = asked.getLayout().getDropsList();
    boolean mayDrop =
        drops.size() <= DROPS_MAX && drops.stream().allMatch(offset -> offset >= next.getFloor());
    if (!file.isRegular()
        || !fits
        || !mayDrop
        || !Layouts.isValid(next)
        || !admits(file.layout(), asked.getLayout())) {
      return ErrorCode.BAD_REQUEST;
    }
    Attributes whole = file.attributes();
    Attributes head = Layouts.ofObject(whole);
    // The rules of POSIX judge a truncation by the size that programs see.
    file.change().setSize(whole.getSize());
    ErrorCode code = file.update(asked, change.now());
    if (!code.isOk()) {
      return code;
    }
    file.setAllocated(head.hasAllocated(), head.getAllocated());
    WriterTokens.set(file.change(), asked.getToken(), asked.getToken());
    file.change()
        .setSize(head.getSize())
        .setLayout(
            file.layout().toBuilder()
                .mergeFrom(Layouts.geometry(next))
                .clearTail()
                .clearTailSize()
                .setFloor(next.getFloor())
                .setDropping(next.getDropping() || file.layout().hasRest())
                .setChanges(file.layout().getChanges() + 1));
    for (long offset : drops) {
      Dentry entry = map.at(file.id(), offset);
      if (entry != null) {
        drop(file, entry);
      }
    }

    if (next.hasTail()) {
      setTail(file, next.getTail());
    }
    return ErrorCode.OK;
  }

  /** A file must not grow into its rest, nor get too many cuts. */
  private static boolean admits(FileLayout present, LayoutChange asked) {
    long offset = SegmentTruncations.offset(asked.getLayout(), asked.getLayout().getFloor());
    return present.hasRest()
        ? offset <= present.getRest().getOffset()
        : !asked.getCut()
            || SegmentTruncations.countBefore(present, offset) < SegmentTruncations.MAX;
  }

  void setTail(Inode file, long offset) {
    Inode tail = at(file, offset);
    file.change().getLayoutBuilder().setTail(offset).setTailSize(tail == null ? 0 : tail.size());
  }

  /** Leaves some segments to the reaper. Returns false if more may follow. */
  boolean tryDropAll(Inode file) {
    List<Dentry> entries = map.from(file.id(), 0, DROPS_MAX);
    entries.forEach(entry -> drop(file, entry));
    return entries.size() < DROPS_MAX;
  }

  void drop(Inode file, Dentry entry) {
    Inode segment = change.inode(entry.inode());
    entry.delete(change.transaction(), file.id());
    if (segment != null && !segment.isDead()) {
      RareBranch.SEGMENT_DROPPED.reach();
      addBytes(file, SegmentRows.offset(entry.name()), -segment.objectBytes());
      change.dropAllLinks(segment);
    }
  }

  /**
   * Passes the size, blocks and times that a segment has just got on to its file.
   *
   * @param formerBytes what its object had before
   */
  void onReported(Inode segment, long formerBytes) {
    Rows.Link link = segment.isDead() ? null : change.rows().firstLink(segment.id());
    Inode file = link == null ? null : change.inode(link.directory());
    if (file == null || !file.hasLayout()) {
      return;
    }
    addBytes(file, SegmentRows.offset(link.name()), segment.objectBytes() - formerBytes);
    if (file.layout().getTail() == SegmentRows.offset(link.name())) {
      file.change().getLayoutBuilder().setTailSize(segment.size());
    }
    if (change.level() >= FeatureLevel.FOURTH) {
      TokenMessage writer = Convert.message(WriterTokens.of(segment.attributes()));
      WriterTokens.set(file.change(), file.change().getSizeToken(), writer);
    }
    // Backups and diffs must see that the file has changed.
    file.change().getLayoutBuilder().setChanges(file.layout().getChanges() + 1);
    passTimes(segment.attributes(), file);
  }

  /**
   * Only the head's reports are in order with a time that a program chooses, so they alone replace
   * it.
   */
  private void passTimes(Attributes segment, Inode file) {
    if (change.isFromWrongClock(segment.getMtime())) {
      return;
    }
    Timestamp known = file.attributes().getMtime();
    file.wasChangedAt(segment.getMtime());
    if (file.mtimeChosenUnder().equals(Token.NONE)
        && (Convert.nanos(segment.getMtime()) > Convert.nanos(known)
            || change.isFromWrongClock(known))) {
      file.setMtime(segment.getMtime(), Token.NONE);
    }
  }

  /** Counts blocks of the segment at this offset. */
  static void addBytes(Inode file, long offset, long bytes) {
    CutRest rest = file.layout().getRest();
    if (file.layout().hasRest() && offset >= rest.getOffset()) {
      file.change()
          .getLayoutBuilder()
          .getRestBuilder()
          .setAllocated(Math.max(0, rest.getAllocated() + bytes));
    }
    file.change()
        .getLayoutBuilder()
        .setAllocated(Math.max(0, file.layout().getAllocated() + bytes));
  }
}
