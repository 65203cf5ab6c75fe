package io.lockstep.mirror;

import static io.lockstep.mirror.VolumeTree.ROOT;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Two directories in the root of the live tree, which exist only during a round. Their names hold a
 * random number that was drawn after the target was made, so the target cannot have them. They are
 * the round's tables: they survive a crash, and cost no memory.
 *
 * <pre>
 * .lockstep-NUMBER/S             the detached counterpart of the source's inode S
 * .lockstep-NUMBER/xM            the mirror's directory M, which is to be deleted
 * .lockstep-NUMBER-links/S -> "M FLAGS"   M stands for S, a new file with several names
 * .lockstep-NUMBER-links/cM -> "S"        the same the other way round
 * </pre>
 *
 * <p>Immutable.
 */
final class StagingArea {
  private static final RenameMode NO_REPLACE = new RenameMode(true, false, false);

  private final VolumeTree live;
  private final TreeWriter writer;
  private final Vfs vfs;
  private final ByteString detachedName;
  private final ByteString linksName;
  private final long detached;
  private final long links;

  /** Finds the directories, or makes them. */
  StagingArea(VolumeTree live, TreeWriter writer, long number) throws Outcome {
    this.live = live;
    this.writer = writer;
    this.vfs = live.vfs();
    this.detachedName = text(".lockstep-" + Long.toHexString(number));
    this.linksName = detachedName.concat(text("-links"));
    writer.unflag(live.root());
    this.detached = open(detachedName);
    this.links = open(linksName);
  }

  private long open(ByteString name) throws Outcome {
    Attributes found = live.lookup(live.root(), name);
    return (found == null ? vfs.makeDirectory(ROOT, live.root(), name, 0700) : found).getInode();
  }

  private static ByteString text(Object value) {
    return ByteString.copyFromUtf8(value.toString());
  }

  boolean contains(long inode) {
    return inode == detached || inode == links;
  }

  /** Takes a name from an inode, and keeps the inode for {@link #tryAttach}. */
  void detach(long directory, ByteString name, long inode, long original) throws Outcome {
    writer.unflag(inode);
    if (!tryRename(directory, name, detached, text(original), ErrorCode.EXISTS)) {
      vfs.unlink(ROOT, directory, name);
    }
  }

  /** False if the counterpart of the source's inode is not here. */
  boolean tryAttach(long original, long directory, ByteString name) throws Outcome {
    return tryRename(detached, text(original), directory, name, ErrorCode.NOT_FOUND);
  }

  private boolean tryRename(long from, ByteString name, long to, ByteString as, ErrorCode refusal)
      throws Outcome {
    try {
      vfs.rename(ROOT, from, name, to, as, NO_REPLACE);
      return true;
    } catch (Outcome e) {
      if (e.code() != refusal) {
        throw e;
      }
      return false;
    }
  }

  /** Removes a name. The tree of a directory is left to {@link #clear}. */
  void discard(long directory, ByteString name, long inode, FileType type) throws Outcome {
    writer.unflag(inode);
    if (type == FileType.DIRECTORY) {
      vfs.rename(ROOT, directory, name, detached, text("x" + inode), NO_REPLACE);
    } else {
      vfs.unlink(ROOT, directory, name);
    }
  }

  /** The inode that stands for a new file with several names; 0 = none yet. */
  long linked(long original) throws Outcome {
    String note = read(text(original));
    return note == null ? 0 : Long.parseLong(note.substring(0, note.indexOf(' ')));
  }

  /** Lets an inode stand for such a file. False if it stands for another one. */
  boolean tryClaim(long inode, Attributes original) throws Outcome {
    String claimed = read(text("c" + inode));
    if (claimed == null) {
      vfs.symlink(ROOT, links, text("c" + inode), text(original.getInode()));
    } else if (Long.parseLong(claimed) != original.getInode()) {
      return false;
    }
    vfs.symlink(ROOT, links, text(original.getInode()), text(inode + " " + original.getFlags()));
    return true;
  }

  private @Nullable String read(ByteString name) throws Outcome {
    Attributes note = live.lookup(links, name);
    return note == null ? null : vfs.readLink(note.getInode()).toStringUtf8();
  }

  /**
   * Deletes both directories. Files with several names get their flags only now, when they have
   * gained and lost all names.
   *
   * @param afterPage is called after each limited part of the work
   */
  void clear(TaskGroup tasks, TaskGroup.Task afterPage) throws Outcome {
    for (long directory : List.of(detached, links)) {
      long cursor = 0;
      List<DirectoryEntry> page = live.list(directory, cursor);
      while (!page.isEmpty() || cursor != 0) {
        cursor = 0;
        for (DirectoryEntry entry : page) {
          TaskGroup.Task task = directory == links ? () -> dropNote(entry) : () -> delete(entry);
          tasks.start(VolumeTree.child(VolumeTree.SLASH, detachedName), 0, task);
          cursor = entry.getCursor();
        }
        tasks.finish();
        afterPage.run();
        page = live.list(directory, cursor);
      }
    }
    vfs.removeDirectory(ROOT, live.root(), detachedName);
    vfs.removeDirectory(ROOT, live.root(), linksName);
  }

  /** Subdirectories move up, so that a tree of any depth needs no stack. */
  private void delete(DirectoryEntry entry) throws Outcome {
    if (entry.getType() != FileType.DIRECTORY) {
      discard(detached, entry.getName(), entry.getInode(), entry.getType());
      return;
    }
    List<DirectoryEntry> children = live.list(entry.getInode(), 0);
    for (DirectoryEntry child : children) {
      discard(entry.getInode(), child.getName(), child.getInode(), child.getType());
    }
    if (children.isEmpty()) {
      vfs.removeDirectory(ROOT, detached, entry.getName());
    }
  }

  private void dropNote(DirectoryEntry entry) throws Outcome {
    String[] words = vfs.readLink(entry.getInode()).toStringUtf8().split(" ", 2);
    if (words.length == 2 && !words[1].equals("0")) {
      writer.flag(Long.parseLong(words[0]), Integer.parseInt(words[1]));
    }
    vfs.unlink(ROOT, links, entry.getName());
  }
}
