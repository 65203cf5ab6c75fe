package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CreateInodeReply;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.posix.AccountIds;
import io.lockstep.wire.posix.EntryNames;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;

/** Creates inodes, and hard links to existing ones. Confined to one mutation. */
final class Creation {
  private final Change change;

  Creation(Change change) {
    this.change = change;
  }

  Reply create(CreateInode asked, Stamp stamp) {
    FileType type = asked.getType();
    if (type == FileType.FILE_TYPE_UNKNOWN || type == FileType.UNRECOGNIZED) {
      return CommonReplies.refused(ErrorCode.BAD_REQUEST, "no file type " + asked.getTypeValue());
    }
    ErrorCode code = type == FileType.SYMLINK ? checkTarget(asked) : ErrorCode.OK;
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    Inode parent = change.inode(asked.getParent());
    if (asked.getTemporary()) {
      return createTemporary(asked, parent, stamp);
    }
    ByteString name = asked.getName();
    code = checkNewName(parent, name);
    if (code == ErrorCode.EXISTS && asked.getExistingOk() && !EntryNames.isSpecial(name)) {
      return existing(change.dentry(parent, name));
    }
    if (code.isOk()) {
      code = checkMayMake(asked, parent, stamp.set());
    }
    if (code.isOk()) {
      code = checkAccounts(asked, parent, stamp);
    }
    long position = code.isOk() ? parent.nextPosition() : 0;
    if (code.isOk() && position == 0) {
      code = ErrorCode.NO_SPACE;
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    Inode made = make(asked, parent, stamp.set(), stamp.inode());
    change.addEntry(parent, name, made, position);
    return answer(made, true);
  }

  /** The file is an orphan from the start, so it is deleted if its mount dies. */
  private Reply createTemporary(CreateInode asked, Inode parent, Stamp stamp) {
    ErrorCode code =
        asked.getType() == FileType.REGULAR
            ? CommonReplies.directory(parent)
            : ErrorCode.BAD_REQUEST;
    if (code.isOk()) {
      code = parent.isDead() ? ErrorCode.NOT_FOUND : checkMayMake(asked, parent, stamp.set());
    }
    if (code.isOk()) {
      code = checkAccounts(asked, parent, stamp);
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    Inode made = make(asked, parent, stamp.set(), stamp.inode());
    made.setNlink(0);
    made.setTemporary(true);
    change.addOrphan(made);
    return answer(made, true);
  }

  Reply link(LinkInode asked) {
    Inode inode = change.inode(asked.getInode());
    Inode parent = change.inode(asked.getNewParent());
    ErrorCode code = inode == null ? ErrorCode.NOT_FOUND : ErrorCode.OK;
    if (code.isOk()) {
      code = checkNewName(parent, asked.getNewName());
    }
    if (code.isOk()) {
      code = checkMayLink(inode, parent);
    }
    if (code.isOk() && !change.tagging(parent.volume()).allowsLink(inode, parent)) {
      return CommonReplies.refused(ErrorCode.CROSS_DEVICE, Tagging.BORDER);
    }
    long position = code.isOk() ? parent.nextPosition() : 0;
    if (code.isOk() && position == 0) {
      code = ErrorCode.NO_SPACE;
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    change.addEntry(parent, asked.getNewName(), inode, position);
    if (inode.isTemporary()) {
      change.onFirstName(inode);
    }
    inode.setNlink(inode.nlink() + 1);
    inode.changedAt(change.now());
    return CommonReplies.attributes(change.rows().shown(inode));
  }

  private static ErrorCode checkTarget(CreateInode asked) {
    ByteString target = asked.getSymlinkTarget();
    if (target.isEmpty()) {
      return ErrorCode.NOT_FOUND;
    }
    if (target.size() > Limits.PATH_BYTES_MAX) {
      return ErrorCode.NAME_TOO_LONG;
    }
    return EntryNames.contains(target, '\0') ? ErrorCode.BAD_REQUEST : ErrorCode.OK;
  }

  /** OK if the name can be made in this directory. */
  private ErrorCode checkNewName(Inode parent, ByteString name) {
    ErrorCode code = CommonReplies.directory(parent);
    if (code.isOk()) {
      code = EntryNames.check(name);
    }
    if (!code.isOk()) {
      return code;
    }
    if (EntryNames.isSpecial(name) || change.dentry(parent, name) != null) {
      return ErrorCode.EXISTS;
    }
    return parent.isDead() ? ErrorCode.NOT_FOUND : ErrorCode.OK;
  }

  /** As on Linux, only root may create devices, but anybody may create an overlayfs whiteout. */
  private static ErrorCode checkMayMake(CreateInode asked, Inode parent, long set) {
    if (!parent.flags().allowGrowth()) {
      return ErrorCode.PROTECTED;
    }
    boolean whiteout = asked.getType() == FileType.CHARACTER_DEVICE && asked.getRdev() == 0;
    if (isDevice(asked.getType()) && !whiteout && !Rights.isRoot(asked.getCaller())) {
      return ErrorCode.NOT_PERMITTED;
    }
    boolean noSet = asked.getType() == FileType.REGULAR && set == 0;
    return noSet ? ErrorCode.NO_SPACE : ErrorCode.OK;
  }

  /**
   * A change that brings its inode number was written behind, and is never refused (P18). Neither
   * is a rescue (P58).
   */
  private ErrorCode checkAccounts(CreateInode asked, Inode parent, Stamp stamp) {
    Ledger ledger = change.ledger(parent.volume());
    if (stamp.inode() != 0 || asked.getRescue() || !ledger.isKept()) {
      return ErrorCode.OK;
    }
    AccountIds ids =
        AccountIds.ofNew(asked.getCaller(), parent.attributes())
            .withTag(change.tagging(parent.volume()).tagAt(parent));
    return ledger.accounts().limited(ids).stream().anyMatch(row -> Accounts.filesLeft(row) <= 0)
        ? ErrorCode.QUOTA_EXCEEDED
        : ErrorCode.OK;
  }

  private static boolean isDevice(FileType type) {
    return type == FileType.CHARACTER_DEVICE || type == FileType.BLOCK_DEVICE;
  }

  private static ErrorCode checkMayLink(Inode inode, Inode parent) {
    if (inode.volume() != parent.volume()) {
      return ErrorCode.CROSS_DEVICE;
    }
    if (!parent.flags().allowGrowth() || !inode.flags().allowChange()) {
      return ErrorCode.PROTECTED;
    }
    if (inode.isDirectory() || inode.isSegment()) {
      return ErrorCode.NOT_PERMITTED;
    }
    if (inode.isDead() && !inode.isTemporary()) {
      return ErrorCode.NOT_FOUND;
    }
    return inode.nlink() >= Limits.LINKS_MAX ? ErrorCode.TOO_MANY_LINKS : ErrorCode.OK;
  }

  /** The answer if the name exists and the caller accepts that. Only regular files are accepted. */
  private Reply existing(Dentry dentry) {
    return dentry.type() == FileType.REGULAR
        ? answer(change.inode(dentry.inode()), false)
        : CommonReplies.refused(ErrorCode.EXISTS);
  }

  /**
   * The new inode, without a name yet.
   *
   * @param number 0 = the next one
   */
  Inode make(CreateInode asked, Inode parent, long set, long number) {
    FileType type = asked.getType();
    Inode made =
        number == 0
            ? change.create(parent.volume(), type)
            : change.create(number, parent.volume(), type);
    Inodes.fill(made.change(), asked, parent.attributes(), set);
    Inodes.maybeSetBirth(made.change(), change.level());
    if (type == FileType.SYMLINK) {
      made.setSymlinkTarget(asked.getSymlinkTarget());
    } else if (type == FileType.REGULAR) {
      change.transaction().put(KeyLayout.setIndex(set, made.id()), KeyLayout.NOTHING);
    }
    return made;
  }

  private Reply answer(Inode inode, boolean created) {
    return Reply.newBuilder()
        .setCreateInode(
            CreateInodeReply.newBuilder()
                .setAttributes(change.rows().shown(inode))
                .setCreated(created))
        .build();
  }
}
