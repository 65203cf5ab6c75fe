package io.lockstep.metadata.namespace;

import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Finds the directories whose leases a mutation concerns (P14): those whose entries or own
 * attributes it changed, and those whose leases cover the attributes of a changed file.
 *
 * <p>Each directory with a name of a file covers it, unless the file has too many names.
 *
 * <p>Confined to one mutation that was executed.
 */
final class AffectedDirectories {
  private final Rows rows;
  private final Set<Long> directories = new LinkedHashSet<>();

  private AffectedDirectories(KvReader after) {
    this.rows = new Rows(after);
  }

  /**
   * The directories of an executed mutation.
   *
   * @param after a state that includes the mutation
   */
  static Set<Long> by(KvReader after, Request mutation, Reply reply) {
    AffectedDirectories touched = new AffectedDirectories(after);
    touched.collect(mutation, reply);
    return touched.directories;
  }

  /** The directories whose leases cover the attributes of this inode. */
  static Set<Long> covering(KvReader state, long inode) {
    AffectedDirectories touched = new AffectedDirectories(state);
    touched.attributes(touched.rows.inode(inode));
    return touched.directories;
  }

  private void collect(Request mutation, Reply reply) {
    switch (mutation.getBodyCase()) {
      case CREATE_INODE -> {
        if (reply.getCreateInode().getCreated() && !mutation.getCreateInode().getTemporary()) {
          directories.add(mutation.getCreateInode().getParent());
        }
      }
      case REMOVE_ENTRY -> {
        directories.add(mutation.getRemoveEntry().getParent());
        renamed(reply.getRemoveEntry().getAttributes(), 1);
      }
      case RENAME_ENTRY -> rename(mutation.getRenameEntry(), reply.getRenameEntry());
      case LINK_INODE -> link(mutation.getLinkInode(), reply.getAttributes().getAttributes());
      case SET_ATTRIBUTES -> attributes(rows.inode(mutation.getSetAttributes().getInode()));
      case MARK_READ ->
          mutation.getMarkRead().getInodesList().forEach(id -> attributes(rows.inode(id)));
      case SET_XATTR -> attributes(rows.inode(mutation.getSetXattr().getInode()));
      case REMOVE_XATTR -> attributes(rows.inode(mutation.getRemoveXattr().getInode()));
      default -> {
        // Sizes and times from the exclusive holder of a file: no other session may keep them.
      }
    }
  }

  private void rename(RenameEntry asked, RenameEntryReply reply) {
    directories.add(asked.getParent());
    directories.add(asked.getNewParent());
    renamed(reply.getMoved(), 0);
    if (reply.hasReplaced()) {
      boolean stays =
          asked.getExchange() || reply.getReplaced().getInode() == reply.getMoved().getInode();
      renamed(reply.getReplaced(), stays ? 0 : 1);
    }
  }

  private void link(LinkInode asked, Attributes linked) {
    directories.add(asked.getNewParent());
    if (rows.isCovered(linked.getNlink() - 1)) {
      directories.addAll(rows.parents(linked.getInode()));
    }
  }

  /** The inode has these attributes after one of its names was moved, or so many were removed. */
  private void renamed(Attributes after, int removed) {
    int namesBefore = after.getNlink() + removed;
    if (after.getType() == FileType.DIRECTORY) {
      directories.add(after.getInode());
    } else if (namesBefore > 1 && rows.isCovered(namesBefore)) {
      directories.addAll(rows.parents(after.getInode()));
    }
  }

  private void attributes(Inode changed) {
    if (changed == null) {
      return;
    }
    Inode inode = rows.fileOf(changed);
    if (inode.isDirectory()) {
      directories.add(inode.id());
    } else if (rows.isCovered(inode.nlink())) {
      directories.addAll(rows.parents(inode.id()));
    }
  }
}
