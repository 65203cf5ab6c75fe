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
        removed = directoryAt(rows, parent, mutation.getRemoveEntry().getName());
      }
      case RENAME_ENTRY -> {
        RenameEntry rename = mutation.getRenameEntry();
        directories.add(rename.getParent());
        directories.add(rename.getNewParent());
        directories.add(directoryAt(rows, rename.getParent(), rename.getName()));
        removed = directoryAt(rows, rename.getNewParent(), rename.getNewName());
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
    directories.add(removed);
    directories.remove(0L);
    return new Touched(directories, removed);
  }

  /** The directory that has this name; 0 = none. */
  private static long directoryAt(Rows rows, long parent, ByteString name) {
    Dentry dentry = rows.dentry(parent, name);
    return dentry != null && dentry.isDirectory() ? dentry.inode() : 0;
  }
}
