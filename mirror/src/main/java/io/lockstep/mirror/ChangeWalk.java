package io.lockstep.mirror;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListChangesReply;
import io.lockstep.wire.message.MirrorPosition;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Walks a listing of the source, and depth first the directories that its visitor enters. It goes
 * on from the last checkpoint, by visiting again the row that was under way at each level. Confined
 * to the walking thread.
 */
final class ChangeWalk {
  /** Works on the rows. It must be able to repeat any of them. */
  interface Visitor {
    /**
     * @param in null for a row of the outermost listing, unless that is of a directory
     * @param offset the bytes of the row's file before it are done
     * @return the directory to enter, or null
     */
    @Nullable Directory visit(@Nullable Directory in, ChangeRow row, long offset) throws Outcome;

    /** The mirror's directory has a name that the source's lacks. Called on any thread. */
    default void onSurplus(Directory in, DirectoryEntry entry) throws Outcome {}

    /** All rows of an entered directory were visited, but their tasks may still run. */
    default void onLeft(Directory directory) {}
  }

  /**
   * A directory of the source, and its counterpart. Immutable.
   *
   * @param created whether the counterpart was empty when it was entered
   */
  record Directory(ChangedInode original, long inode, boolean created) {}

  /** Levels further out give up their page, and fetch it again. */
  private static final int PAGES_MAX = 16;

  private static final int POSITION_BYTES_MAX = 32 << 10;

  private static final class Level {
    final @Nullable Directory directory;
    final Deque<ChangeRow> rows = new ArrayDeque<>();

    /** Before the row that is under way. */
    ByteString cursor = ByteString.EMPTY;

    ChangeRow row = ChangeRow.getDefaultInstance();

    /** Of the page behind the rows; null = not fetched, empty = there is none. */
    @Nullable ByteString next;

    Level(@Nullable Directory directory) {
      this.directory = directory;
    }
  }

  private final VolumeTree target;
  private final int baseSlot;
  private final VolumeTree mirror;
  private final TaskGroup tasks;
  private final LinkPacer link;
  private final WalkCheckpoints checkpoints;
  private final List<Level> levels = new ArrayList<>();
  private ListChanges.Kind kind = ListChanges.Kind.DIRECTORY;

  /** The position that the walk is returning to; null = it is there. */
  private @Nullable MirrorPosition resumed;

  /**
   * @param baseSlot at the source; 0 = no inode is old
   */
  ChangeWalk(
      VolumeTree target,
      int baseSlot,
      VolumeTree mirror,
      TaskGroup tasks,
      LinkPacer link,
      WalkCheckpoints checkpoints) {
    this.target = target;
    this.baseSlot = baseSlot;
    this.mirror = mirror;
    this.tasks = tasks;
    this.link = link;
    this.checkpoints = checkpoints;
  }

  /** Walks the changed entries or inodes. */
  void walk(ListChanges.Kind listed, Visitor visitor) throws Outcome {
    kind = listed;
    walkFrom(null, visitor);
  }

  /** Walks the whole target. */
  void walkAll(Visitor visitor) throws Outcome {
    walkFrom(new Directory(target.top(), mirror.root(), false), visitor);
  }

  private void walkFrom(@Nullable Directory top, Visitor visitor) throws Outcome {
    resumed = checkpoints.last().getLevelsCount() == 0 ? null : checkpoints.last();
    enter(top, visitor);
    while (!levels.isEmpty()) {
      Level level = levels.getLast();
      if (!level.rows.isEmpty()) {
        visit(level, visitor);
      } else if (level.next == null || !level.next.isEmpty()) {
        level.cursor = level.next == null ? level.cursor : level.next;
        mark(0);
        fetch(level);
      } else {
        resumed = null;
        levels.removeLast();
        if (!levels.isEmpty()) {
          visitor.onLeft(level.directory);
          pass(levels.getLast());
        }
      }
    }
  }

  private void visit(Level level, Visitor visitor) throws Outcome {
    level.row = level.rows.remove();
    long offset = 0;
    if (resumed != null) {
      boolean same = resumed.getLevels(levels.size() - 1).getName().equals(key(level.row));
      boolean innermost = resumed.getLevelsCount() == levels.size();
      offset = same && innermost ? resumed.getOffset() : 0;
      // The source may repeat inodes that are done. A check may go on in a later snapshot.
      boolean mayFollow = kind == ListChanges.Kind.INODES && !level.rows.isEmpty();
      resumed = (same ? !innermost : mayFollow) ? resumed : null;
    } else {
      mark(0);
    }
    Directory[] entered = {null};
    long done = offset;
    TaskGroup.run(path(level), () -> entered[0] = visitor.visit(level.directory, level.row, done));
    if (entered[0] == null) {
      resumed = kind == ListChanges.Kind.INODES ? resumed : null;
      pass(level);
    } else {
      enter(entered[0], visitor);
    }
  }

  /** Tells a row from the others of its listing. */
  private static ByteString key(ChangeRow row) {
    return row.getName().isEmpty() && row.hasTarget()
        ? ByteString.copyFromUtf8(Long.toString(row.getTarget().getAttributes().getInode()))
        : row.getName();
  }

  /** The path of the row that is being visited. */
  ByteString path() {
    return path(levels.getLast());
  }

  private static ByteString path(Level level) {
    if (level.row.getName().isEmpty()) {
      return level.row.getTarget().getTargetPath();
    }
    ChangedInode in = level.directory == null ? level.row.getDirectory() : level.directory.original;
    ByteString above = in.getTargetPath().isEmpty() ? in.getBasePath() : in.getTargetPath();
    return VolumeTree.child(above, level.row.getName());
  }

  private static void pass(Level level) {
    level.cursor = level.row.getCursor();
    level.row = ChangeRow.getDefaultInstance();
  }

  private void enter(@Nullable Directory directory, Visitor visitor) throws Outcome {
    if (levels.size() >= PAGES_MAX) {
      Level far = levels.get(levels.size() - PAGES_MAX);
      far.rows.clear();
      far.next = null;
    }
    Level level = new Level(directory);
    levels.add(level);
    long cursor = 0;
    if (resumed != null) {
      if (!resumed.hasSweep() || resumed.getLevelsCount() > levels.size()) {
        level.cursor = resumed.getLevels(levels.size() - 1).getCursor();
        return;
      }
      cursor = resumed.getSweep();
      resumed = null;
    }
    if (directory != null && !directory.created) {
      sweep(level, cursor, visitor);
    }
  }

  /** Finds the surplus names. Those of a directory with several pages are looked up one by one. */
  private void sweep(Level level, long from, Visitor visitor) throws Outcome {
    Directory directory = level.directory;
    fetch(level);
    boolean complete = level.next.isEmpty();
    Set<ByteString> names = level.rows.stream().map(ChangeRow::getName).collect(Collectors.toSet());
    long original = directory.original.getAttributes().getInode();
    List<DirectoryEntry> page = mirror.list(directory.inode, from);
    while (!page.isEmpty()) {
      for (DirectoryEntry entry : page) {
        if (!names.contains(entry.getName())) {
          TaskGroup.Task task =
              () -> {
                if (complete || target.lookup(original, entry.getName()) == null) {
                  visitor.onSurplus(directory, entry);
                }
              };
          link.pay(complete ? 0 : entry.getSerializedSize());
          tasks.start(
              VolumeTree.child(directory.original.getTargetPath(), entry.getName()), 0, task);
        }
      }
      long cursor = page.getLast().getCursor();
      if (checkpoints.isDue()) {
        checkpoint(checkpoints.phase().setSweep(cursor));
      }
      page = mirror.list(directory.inode, cursor);
    }
  }

  private void fetch(Level level) throws Outcome {
    ListChanges.Builder list =
        ListChanges.newBuilder().setBase(baseSlot).setTarget(target.slot()).setCursor(level.cursor);
    if (level.directory == null) {
      list.setKind(kind);
    } else {
      long directory = level.directory.original.getAttributes().getInode();
      list.setKind(ListChanges.Kind.DIRECTORY).setDirectory(directory);
    }
    ListChangesReply page = target.changes().list(list.build());
    link.pay(page.getSerializedSize());
    level.rows.addAll(page.getRowsList());
    level.next = page.getCursor();
  }

  /** May take a checkpoint: all work before this offset of the visited row has been started. */
  void mark(long offset) throws Outcome {
    link.pay(0);
    if (resumed == null && checkpoints.isDue()) {
      checkpoint(checkpoints.phase().setOffset(offset));
    }
  }

  private void checkpoint(MirrorPosition.Builder position) throws Outcome {
    int sizeBytes = 0;
    for (Level level : levels) {
      MirrorPosition.Level noted =
          MirrorPosition.Level.newBuilder().setCursor(level.cursor).setName(key(level.row)).build();
      sizeBytes += noted.getSerializedSize() + Integer.BYTES;
      if (sizeBytes > POSITION_BYTES_MAX) {
        position.clearOffset().clearSweep();
        break;
      }
      position.addLevels(noted);
    }
    checkpoints.take(position);
  }
}
