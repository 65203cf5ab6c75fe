package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Request;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The directories that a mutation would read or change, also if it is then refused (P18). {@link
 * AffectedDirectories} finds those that an executed one has changed. Immutable.
 *
 * @param removed the one among them that would lose its name; 0 = none
 */
public record Touched(Set<Long> directories, long removed) {
  static Touched by(KvReader before, Request mutation) {
    Rows rows = new Rows(before);
    Set<Long> directories = new LinkedHashSet<>();
    long removed = 0;
    switch (mutation.getBodyCase()) {
      case CREATE_INODE -> directories.add(mutation.getCreateInode().getParent());
      case REMOVE_ENTRY -> {
        long parent = mutation.getRemoveEntry().getParent();
        directories.add(parent);
        removed = addEntry(rows, parent, mutation.getRemoveEntry().getName(), directories);
      }
      case RENAME_ENTRY -> {
        RenameEntry rename = mutation.getRenameEntry();
        directories.add(rename.getParent());
        directories.add(rename.getNewParent());
        addEntry(rows, rename.getParent(), rename.getName(), directories);
        removed = addEntry(rows, rename.getNewParent(), rename.getNewName(), directories);
      }
      case LINK_INODE -> {
        directories.add(mutation.getLinkInode().getNewParent());
        directories.addAll(
            AffectedDirectories.covering(before, mutation.getLinkInode().getInode()));
      }
      case SET_ATTRIBUTES ->
          directories.addAll(
              AffectedDirectories.covering(before, mutation.getSetAttributes().getInode()));
      case MARK_READ -> {
        for (long inode : mutation.getMarkRead().getInodesList()) {
          directories.addAll(AffectedDirectories.covering(before, inode));
        }
      }
      case SET_XATTR ->
          directories.addAll(
              AffectedDirectories.covering(before, mutation.getSetXattr().getInode()));
      case REMOVE_XATTR ->
          directories.addAll(
              AffectedDirectories.covering(before, mutation.getRemoveXattr().getInode()));
      default -> {
        // Sizes and times of a file belong to the holder of its lease.
      }
    }
    directories.remove(0L);
    return new Touched(directories, removed);
  }

  /**
   * Adds the directories that cover what has this name. Returns that if it is a directory, or 0.
   */
  private static long addEntry(Rows rows, long parent, ByteString name, Set<Long> directories) {
    Dentry dentry = rows.dentry(parent, name);
    if (dentry == null) {
      return 0;
    }
    if (dentry.isDirectory()) {
      directories.add(dentry.inode());
      return dentry.inode();
    }
    Inode file = rows.inode(dentry.inode());
    if (file != null && file.nlink() > 1 && rows.isCovered(file.nlink())) {
      directories.addAll(rows.parents(file.id()));
    }
    return 0;
  }
}
