package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.AdoptObjects.Item;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Cut;
import io.lockstep.wire.message.FileLayout;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.SegmentTruncations;
import java.util.List;

/**
 * Takes over objects that storage daemons hold, after the names were restored from a backup. A file
 * of the backup gets size, blocks and time of its object. An object without an inode becomes a file
 * in {@code lost+found}, or the segment that its label names (P26). Confined to one mutation.
 */
final class FoundObjects {
  static final String DIRECTORY = "lost+found";
  static final String NAME_PREFIX = "inode-";
  static final int DIRECTORY_MODE = 0700;
  private static final int FILE_MODE = 0600;

  private final Change change;
  private final Segments segments;
  private final Inode root;
  private final long set;
  private Inode directory;
  private int dropsLeft = Segments.DROPS_MAX;
  private boolean finished = true;

  FoundObjects(Change change, long root, long set) {
    this.change = change;
    this.segments = new Segments(change);
    this.root = change.inode(root);
    this.set = set;
  }

  /**
   * Returns false if the items must come again, because one step could not drop all cut segments.
   */
  boolean tryAdopt(List<Item> items) {
    for (Item item : items) {
      Inode inode = change.inode(item.getInode());
      if (inode == null) {
        inode = item.getLabel().getOffset() == 0 ? make(item.getInode(), set) : join(item);
      }
      if (inode.isRegular()) {
        long formerBytes = inode.objectBytes();
        refresh(inode, item);
        if (inode.isSegment()) {
          onSegment(inode, item, formerBytes);
        } else {
          onHead(inode, item);
        }
      }
    }
    return finished;
  }

  /** Names a file that was made by O_TMPFILE, and may have been linked after the backup. */
  void rescue(Inode temporary) {
    name(temporary);
    change.onFirstName(temporary);
    temporary.setNlink(1);
  }

  /** Of two objects for one place, the newer one is the segment. The other becomes a found file. */
  private Inode join(Item item) {
    PieceLabel label = item.getLabel();
    Inode file = change.inode(label.getFile());
    file = file == null ? make(label.getFile(), label.getFileSet()) : file;
    if (!tryLayOut(file, label) || !Layouts.isSegmentOffset(file.layout(), label.getOffset())) {
      return make(item.getInode(), set);
    }
    if (SegmentTruncations.covers(
        file.layout().getCutsList(), label.getOffset(), item.getInode())) {
      return discard(item);
    }
    // The file has grown since the backup, perhaps where its rest was.
    file.change().getLayoutBuilder().clearRest();
    Inode other = segments.at(file, label.getOffset());
    if (other != null && other.id() > item.getInode()) {
      return make(item.getInode(), set);
    }
    if (other != null) {
      SegmentRows.entry(label.getOffset(), other.id()).delete(change.transaction(), file.id());
      Segments.addBytes(file, label.getOffset(), -other.objectBytes());
      name(other);
    }
    RareBranch.RESTORE_JOINS_SEGMENT.reach();
    Inode segment = change.create(item.getInode(), root.volume(), FileType.REGULAR);
    segments.attach(file, label.getOffset(), segment, set);
    return segment;
  }

  /** Leaves the object of a cut segment to the reaper. */
  private Inode discard(Item item) {
    RareBranch.RESTORE_DISCARDS_CUT_SEGMENT.reach();
    Inode segment = change.create(item.getInode(), root.volume(), FileType.REGULAR);
    segment.change().setSegment(true).setSet(set).setSize(item.getSize());
    segment.setAllocated(item.hasAllocated(), item.getAllocated());
    change.transaction().put(KeyLayout.setIndex(set, segment.id()), KeyLayout.NOTHING);
    change.dropAllLinks(segment);
    return segment;
  }

  /** The file gets the cuts of its label only when its map has no segment that they cover. */
  private boolean tryCut(Inode file, PieceLabel label) {
    List<Cut> cuts =
        SegmentTruncations.union(file.layout().getCutsList(), label.getLayout().getCutsList());
    int max = Math.min(dropsLeft, SegmentTruncation.dropsPerStep(file.layout()));
    List<Dentry> covered =
        new SegmentRows(change.transaction()).coveredBy(file.id(), cuts, max + 1);
    for (Dentry entry : covered.subList(0, Math.min(max, covered.size()))) {
      RareBranch.RESTORE_FINDS_CUT_SEGMENT.reach();
      segments.drop(file, entry);
      dropsLeft--;
    }
    if (covered.size() > max) {
      finished = false;
      return false;
    }
    file.change().getLayoutBuilder().clearRest().clearCuts().addAllCuts(cuts);
    return true;
  }

  /** Gives a file the geometry of a label. Returns false if the label cannot be of this file. */
  private boolean tryLayOut(Inode file, PieceLabel label) {
    FileLayout geometry = Layouts.geometry(label.getLayout());
    if (!file.isRegular()
        || file.isSegment()
        || file.volume() != root.volume()
        || !Layouts.isValid(label.getLayout())) {
      return false;
    }
    if (!file.hasLayout() && !file.isDead()) {
      file.change().setLayout(geometry);
    }
    return Layouts.geometry(file.layout()).equals(geometry);
  }

  /**
   * Only the head tells the size, so this segment may lie beyond the end. One whose object is gone
   * leaves a hole, because a deleted object takes no write (P15).
   */
  private void onSegment(Inode segment, Item item, long formerBytes) {
    segments.onReported(segment, formerBytes);
    Rows.Link link = change.rows().firstLink(segment.id());
    Inode file = link == null ? null : change.inode(link.directory());
    if (file != null && !item.hasToken()) {
      segments.drop(file, SegmentRows.entry(SegmentRows.offset(link.name()), segment.id()));
    } else if (file != null) {
      file.change().getLayoutBuilder().setDropping(true);
    }
  }

  /**
   * An item without a token stands for an object that is gone. Without a label, the file is empty.
   */
  private void onHead(Inode file, Item item) {
    PieceLabel label = item.getLabel();
    // A head is longer if its layout was never logged, and the volume has got larger segments.
    boolean labelled =
        label.getFile() == file.id()
            && item.getSize() <= label.getLayout().getHeadBytes()
            && tryLayOut(file, label);
    if ((labelled || (file.hasLayout() && !item.hasToken())) && tryCut(file, label)) {
      long floor = label.getLayout().getFloor();
      file.change()
          .getLayoutBuilder()
          .setFloor(floor)
          .setDropping(true)
          .clearTail()
          .setChanges(Math.max(file.layout().getChanges(), label.getLayout().getChanges()));
      if (label.getLayout().hasTail()) {
        segments.setTail(file, label.getLayout().getTail());
      }
    }
  }

  private static void refresh(Inode inode, Item item) {
    Attributes.Builder attributes = inode.change().setSize(item.getSize());
    inode.setMtime(item.getMtime(), Token.NONE);
    Token token = Convert.token(item.getToken());
    if (inode.sizeToken().isOlderThan(token)) {
      attributes.setSizeToken(item.getToken());
    }
    inode.setAllocated(item.hasAllocated(), item.getAllocated());
    inode.wasChangedAt(item.getMtime());
  }

  private Inode make(long id, long itsSet) {
    Inode made = change.create(id, root.volume(), FileType.REGULAR);
    made.change().setSet(itsSet);
    change.transaction().put(KeyLayout.setIndex(itsSet, id), KeyLayout.NOTHING);
    name(made);
    return made;
  }

  private void name(Inode found) {
    if (directory == null) {
      directory = directory();
    }
    found.change().setUid(root.uid()).setGid(root.gid()).setMode(FILE_MODE).clearSegment();
    change.addEntry(
        directory, ByteString.copyFromUtf8(nameOf(found.id())), found, directory.nextPosition());
  }

  static String nameOf(long inode) {
    return NAME_PREFIX + inode;
  }

  private Inode directory() {
    ByteString name = change.rows().nameForDirectory(root.id(), DIRECTORY);
    Dentry taken = change.dentry(root, name);
    if (taken != null) {
      return change.inode(taken.inode());
    }
    Inode made = change.create(root.volume(), FileType.DIRECTORY);
    made.change().setUid(root.uid()).setGid(root.gid()).setMode(DIRECTORY_MODE);
    change.addEntry(root, name, made, root.nextPosition());
    return made;
  }
}
