package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangeRow;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListChanges;
import io.lockstep.wire.message.ListChanges.Kind;
import io.lockstep.wire.message.ListChangesReply;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads all pages of a {@link ChangeList}, and turns them into lines for people. An inode is
 * renamed if it has one name in each snapshot. The names of others are added and removed. Confined
 * to its caller.
 */
public final class RenameCursor {
  private static final ByteString SLASH = ByteString.copyFromUtf8("/");

  /** Asks the master. */
  public interface Pages {
    ListChangesReply ask(ListChanges request) throws Outcome;
  }

  /**
   * One difference. Immutable.
   *
   * @param from null = the path was added
   * @param to null = the path was removed
   * @param formerPath empty unless it was renamed
   */
  public record Line(
      ByteString path, @Nullable Attributes from, @Nullable Attributes to, ByteString formerPath) {}

  /** A page that has yet to be asked for. A listing is of the directory {@code path}. */
  private record Wanted(ByteString path, ListChanges request) {}

  private final Pages pages;
  private final Deque<Wanted> wanted = new ArrayDeque<>();

  /** The numbers of changed files with several names. Inodes are asked for before entries. */
  private final RangeSet linked = new RangeSet();

  public RenameCursor(Pages pages, ListChanges snapshots) {
    this.pages = pages;
    for (Kind kind : List.of(Kind.INODES, Kind.ENTRIES)) {
      wanted.add(new Wanted(ByteString.EMPTY, snapshots.toBuilder().setKind(kind).build()));
    }
  }

  public boolean hasNext() {
    return !wanted.isEmpty();
  }

  /** Some more lines, perhaps none. */
  public List<Line> next() throws Outcome {
    Wanted now = wanted.pop();
    ListChangesReply page = pages.ask(now.request);
    if (!page.getCursor().isEmpty()) {
      wanted.push(
          new Wanted(now.path, now.request.toBuilder().setCursor(page.getCursor()).build()));
    }
    List<Line> lines = new ArrayList<>();
    for (ChangeRow row : page.getRowsList()) {
      if (now.request.getKind() == Kind.INODES) {
        onInode(row, lines);
        continue;
      }
      if (row.hasBase() && (row.getBase().getTargetPath().isEmpty() || isLinked(row.getBase()))) {
        ByteString path = below(row.getDirectory().getBasePath(), row.getName());
        lines.add(new Line(path, row.getBase().getAttributes(), null, ByteString.EMPTY));
      }
      if (row.hasTarget()) {
        ByteString directory = row.hasDirectory() ? row.getDirectory().getTargetPath() : now.path;
        lines.add(arrival(below(directory, row.getName()), row.getTarget(), now.request));
      }
    }
    return lines;
  }

  private void onInode(ChangeRow row, List<Line> lines) {
    Attributes from = row.getBase().getAttributes();
    Attributes to = row.getTarget().getAttributes();
    ByteString path = row.getTarget().getTargetPath();
    if (to.getType() != FileType.DIRECTORY && Math.max(from.getNlink(), to.getNlink()) > 1) {
      linked.add(numbers(row.getBase()));
    }
    // A rename sets the ctime, and has a line of its own.
    boolean moved = !path.equals(row.getBase().getBasePath());
    if (SnapshotDiff.differ(from, moved ? to.toBuilder().setCtime(from.getCtime()).build() : to)) {
      lines.add(new Line(path, from, to, ByteString.EMPTY));
    }
  }

  private Line arrival(ByteString path, ChangedInode inode, ListChanges asked) {
    Attributes to = inode.getAttributes();
    if (!inode.getBasePath().isEmpty() && !isLinked(inode)) {
      return new Line(path, to, to, inode.getBasePath());
    }
    if (to.getType() == FileType.DIRECTORY) {
      ListChanges.Builder list = asked.toBuilder().setKind(Kind.DIRECTORY).clearCursor();
      wanted.push(new Wanted(path, list.setDirectory(to.getInode()).build()));
    }
    return new Line(path, null, to, ByteString.EMPTY);
  }

  private boolean isLinked(ChangedInode inode) {
    return linked.bytesWithin(numbers(inode)) > 0;
  }

  private static Range numbers(ChangedInode inode) {
    return new Range(inode.getAttributes().getInode(), inode.getAttributes().getInode() + 1);
  }

  private static ByteString below(ByteString directory, ByteString name) {
    return (directory.equals(SLASH) ? SLASH : directory.concat(SLASH)).concat(name);
  }
}
