package io.lockstep.mirror;

import static io.lockstep.mirror.VolumeTree.ROOT;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.posix.InodeFlags;
import java.util.Map;

/**
 * Changes the mirror's live tree with ordinary operations. It clears the flags that are in its way,
 * and {@link #finish} gives them back. Immutable.
 */
final class TreeWriter {
  private static final ByteString ACCESS_ACL = ByteString.copyFromUtf8("system.posix_acl_access");
  private static final ByteString DEFAULT_ACL = ByteString.copyFromUtf8("system.posix_acl_default");
  private static final ByteString CAPABILITY = ByteString.copyFromUtf8("security.capability");

  private final VolumeTree live;
  private final VolumeTree target;
  private final Vfs vfs;

  TreeWriter(VolumeTree live, VolumeTree target) {
    this.live = live;
    this.target = target;
    this.vfs = live.vfs();
  }

  void unflag(long inode) throws Outcome {
    if (vfs.attributes(inode).getFlags() != 0) {
      flag(inode, 0);
    }
  }

  void flag(long inode, int flags) throws Outcome {
    vfs.setAttributes(ROOT, inode, new AttributeChange().flags(new InodeFlags(flags)));
  }

  /** Makes an empty inode of the same kind. */
  Attributes create(long directory, ByteString name, ChangedInode like) throws Outcome {
    Attributes kind = like.getAttributes();
    int mode = kind.getMode() & 0777;
    return switch (kind.getType()) {
      case DIRECTORY -> vfs.makeDirectory(ROOT, directory, name, mode);
      case SYMLINK -> vfs.symlink(ROOT, directory, name, like.getSymlinkTarget());
      default -> vfs.makeNode(ROOT, directory, name, kind.getType(), mode, kind.getRdev());
    };
  }

  /**
   * Gives an inode all attributes of its original, after its bytes or entries are complete. A write
   * would move the times and remove the capabilities.
   *
   * @param flags to set last. A file that is yet to get more names must have none.
   * @param created whether it is known to have no extended attributes
   */
  void finish(long inode, ChangedInode original, int flags, boolean created) throws Outcome {
    Attributes wanted = original.getAttributes();
    unflag(inode);
    Attributes now = vfs.attributes(inode);
    if (now.getType() == FileType.REGULAR && now.getSize() != wanted.getSize()) {
      now = vfs.setAttributes(ROOT, inode, new AttributeChange().size(wanted.getSize()));
    }
    if (now.getUid() != wanted.getUid()
        || now.getGid() != wanted.getGid()
        || now.getMode() != wanted.getMode()) {
      AttributeChange change = new AttributeChange().uid(wanted.getUid()).gid(wanted.getGid());
      boolean hasMode = now.getType() != FileType.SYMLINK;
      now = vfs.setAttributes(ROOT, inode, hasMode ? change.mode(wanted.getMode()) : change);
    }
    boolean hasAcl = !wanted.getAccessAcl().isEmpty() || !wanted.getDefaultAcl().isEmpty();
    if (hasAcl && !vfs.options().acls()) {
      throw new Outcome(
          ErrorCode.NOT_SUPPORTED,
          "it has an ACL, but the mirror's volume has none: pause it, and run 'lockstep volume set VOLUME --acl on'");
    }
    setInline(inode, ACCESS_ACL, now.getAccessAcl(), wanted.getAccessAcl());
    setInline(inode, DEFAULT_ACL, now.getDefaultAcl(), wanted.getDefaultAcl());
    setInline(inode, CAPABILITY, now.getCapability(), wanted.getCapability());
    setXattrs(inode, created ? Map.of() : live.xattrs(inode), target.xattrs(original));
    if (!now.getMtime().equals(wanted.getMtime()) || !now.getAtime().equals(wanted.getAtime())) {
      AttributeChange times = new AttributeChange().atime(wanted.getAtime());
      vfs.setAttributes(ROOT, inode, times.mtime(wanted.getMtime()));
    }
    if (flags != 0) {
      flag(inode, flags);
    }
  }

  private void setInline(long inode, ByteString name, ByteString now, ByteString wanted)
      throws Outcome {
    if (!now.equals(wanted)) {
      // An empty value removes it.
      vfs.setXattr(ROOT, inode, name, wanted, false, false);
    }
  }

  /** Removes first, because all of an inode's values share one limit. */
  private void setXattrs(
      long inode, Map<ByteString, ByteString> now, Map<ByteString, ByteString> wanted)
      throws Outcome {
    for (Map.Entry<ByteString, ByteString> each : now.entrySet()) {
      if (!each.getValue().equals(wanted.get(each.getKey()))) {
        vfs.removeXattr(ROOT, inode, each.getKey());
      }
    }
    for (Map.Entry<ByteString, ByteString> each : wanted.entrySet()) {
      if (!each.getValue().equals(now.get(each.getKey()))) {
        vfs.setXattr(ROOT, inode, each.getKey(), each.getValue(), false, false);
      }
    }
  }
}
