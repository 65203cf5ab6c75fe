package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.RenameEntryReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.posix.EntryNames;

/**
 * Executes rename(2) and renameat2(2), with the checks in the order of Linux.
 *
 * <p>{@code source} is the inode to rename, {@code target} the one that has the new name, or null.
 *
 * <p>Confined to one mutation.
 */
final class Renaming {
  private final Change change;
  private final RenameEntry asked;
  private Inode oldParent;
  private Inode newParent;
  private Dentry oldDentry;
  private Dentry newDentry;
  private Inode source;
  private Inode target;
  private Inode whiteout;

  Renaming(Change change, RenameEntry asked) {
    this.change = change;
    this.asked = asked;
  }

  Reply rename() {
    ErrorCode code = checkParents();
    if (code.isOk()) {
      code = findSource();
    }
    if (code.isOk()) {
      code = findTarget();
    }
    if (code.isOk()) {
      code = checkTree();
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    if (target == source) {
      // Two names of one inode: POSIX says that nothing happens, and that this is success.
      return answer();
    }
    if (!change.tagging(oldParent.volume()).allowsMove(oldParent, newParent)) {
      return CommonReplies.refused(ErrorCode.CROSS_DEVICE, Tagging.BORDER);
    }
    if (!flagsAllow()) {
      return CommonReplies.refused(ErrorCode.PROTECTED);
    }
    code = asked.getExchange() ? ErrorCode.OK : checkReplace();
    // A name that is replaced keeps its position, and so does one that stays in its directory.
    long position = code.isOk() ? positionOfNewName() : 0;
    if (code.isOk() && position == 0) {
      code = ErrorCode.NO_SPACE;
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    if (asked.getExchange()) {
      exchange();
    } else {
      move(position);
    }
    return answer();
  }

  private ErrorCode checkParents() {
    if (asked.getExchange() && (asked.getNoReplace() || asked.getWhiteout())) {
      return ErrorCode.INVALID_ARGUMENT;
    }
    oldParent = change.inode(asked.getParent());
    newParent = change.inode(asked.getNewParent());
    ErrorCode code = CommonReplies.directory(oldParent);
    if (code.isOk()) {
      code = CommonReplies.directory(newParent);
    }
    if (!code.isOk()) {
      return code;
    }
    return oldParent.volume() == newParent.volume() ? ErrorCode.OK : ErrorCode.CROSS_DEVICE;
  }

  private ErrorCode findSource() {
    if (EntryNames.isSpecial(asked.getName())) {
      return ErrorCode.RESOURCE_BUSY;
    }
    if (EntryNames.isSpecial(asked.getNewName())) {
      return asked.getNoReplace() ? ErrorCode.EXISTS : ErrorCode.RESOURCE_BUSY;
    }
    ErrorCode code = EntryNames.check(asked.getName());
    if (!code.isOk()) {
      return code;
    }
    oldDentry = change.dentry(oldParent, asked.getName());
    if (oldDentry == null) {
      return ErrorCode.NOT_FOUND;
    }
    source = change.inode(oldDentry.inode());
    return ErrorCode.OK;
  }

  private ErrorCode findTarget() {
    ErrorCode code = EntryNames.check(asked.getNewName());
    if (!code.isOk()) {
      return code;
    }
    newDentry = change.dentry(newParent, asked.getNewName());
    if (newDentry == null) {
      return asked.getExchange() ? ErrorCode.NOT_FOUND : ErrorCode.OK;
    }
    target = change.inode(newDentry.inode());
    return asked.getNoReplace() ? ErrorCode.EXISTS : ErrorCode.OK;
  }

  /** A directory cannot move below itself, and nothing can replace a directory that it is in. */
  private ErrorCode checkTree() {
    if (oldParent == newParent) {
      return ErrorCode.OK;
    }
    Rows rows = change.rows();
    if (source.isDirectory() && rows.isAtOrAbove(source.id(), newParent.id())) {
      return ErrorCode.INVALID_ARGUMENT;
    }
    if (target != null && target.isDirectory() && rows.isAtOrAbove(target.id(), oldParent.id())) {
      return asked.getExchange() ? ErrorCode.INVALID_ARGUMENT : ErrorCode.NOT_EMPTY;
    }
    return ErrorCode.OK;
  }

  private boolean flagsAllow() {
    return oldParent.flags().allowRemoval(source.flags())
        && (target == null
            ? newParent.flags().allowGrowth()
            : newParent.flags().allowRemoval(target.flags()));
  }

  private ErrorCode checkReplace() {
    if (target == null) {
      return newParent.isDead() ? ErrorCode.NOT_FOUND : ErrorCode.OK;
    }
    if (source.isDirectory() != target.isDirectory()) {
      return source.isDirectory() ? ErrorCode.NOT_DIRECTORY : ErrorCode.IS_DIRECTORY;
    }
    return target.entries() > 0 ? ErrorCode.NOT_EMPTY : ErrorCode.OK;
  }

  private long positionOfNewName() {
    if (newDentry != null) {
      return newDentry.position();
    }
    boolean leavesPosition = oldParent == newParent && !asked.getWhiteout();
    return leavesPosition ? oldDentry.position() : newParent.nextPosition();
  }

  private void move(long position) {
    change.removeEntry(oldParent, oldDentry);
    if (newDentry != null) {
      change.removeEntry(newParent, newDentry);
      change.dropLink(target);
    }
    change.addEntry(newParent, asked.getNewName(), source, position);
    source.changedAt(change.now());
    if (asked.getWhiteout()) {
      whiteout = new Creation(change).make(newWhiteout(), oldParent, 0, 0);
      change.addEntry(oldParent, asked.getName(), whiteout, oldDentry.position());
    }
  }

  private CreateInode newWhiteout() {
    return CreateInode.newBuilder()
        .setType(FileType.CHARACTER_DEVICE)
        .setCaller(asked.getCaller())
        .build();
  }

  private void exchange() {
    ByteString oldName = asked.getName();
    ByteString newName = asked.getNewName();
    change.removeEntry(oldParent, oldDentry);
    change.removeEntry(newParent, newDentry);
    change.addEntry(oldParent, oldName, target, oldDentry.position());
    change.addEntry(newParent, newName, source, newDentry.position());
    source.changedAt(change.now());
    target.changedAt(change.now());
  }

  private Reply answer() {
    RenameEntryReply.Builder reply =
        RenameEntryReply.newBuilder().setMoved(change.rows().shown(source));
    if (target != null) {
      reply.setReplaced(target.attributes());
    }
    if (whiteout != null) {
      reply.setWhiteout(whiteout.attributes());
    }
    return Reply.newBuilder().setRenameEntry(reply).build();
  }
}
