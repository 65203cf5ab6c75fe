package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.AllowedChanges.Action;
import io.lockstep.fs.fuse.CallerRights.Change;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.vfs.InlineXattr;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Owner;
import io.lockstep.wire.posix.InodeFlags;
import java.util.function.Predicate;
import ru.serce.jnrfuse.ErrorCodes;
import ru.serce.jnrfuse.flags.XAttrConstants;

/** Serves the kernel's requests for extended attributes. Immutable. */
final class XattrOperations {
  private static final ByteString TRUSTED = ByteString.copyFromUtf8("trusted.");
  private static final ByteString USER = ByteString.copyFromUtf8("user.");

  private final RequestFrame frame;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final AllowedChanges allowed;

  XattrOperations(RequestFrame frame, Vfs vfs, KernelCaches caches) {
    this.frame = frame;
    this.vfs = vfs;
    this.caches = caches;
    this.allowed = new AllowedChanges(vfs, caches);
  }

  void setxattr(FuseThread t, FuseRequest in) throws Outcome {
    long node = in.node();
    boolean longForm = in.isLongSetxattr();
    ByteString key = in.name();
    ByteString bytes = in.xattrValue();
    boolean create = (in.xattrFlags() & XAttrConstants.XATTR_CREATE) != 0;
    boolean replace = (in.xattrFlags() & XAttrConstants.XATTR_REPLACE) != 0;
    change(
        in,
        key,
        owner ->
            InlineXattr.named(key) != InlineXattr.ACCESS_ACL || aclKeepsSetgid(in, longForm, owner),
        caller -> vfs.setXattr(caller, frame.inode(node), key, bytes, create, replace));
    caches.onXattrChanged(node, key);
    t.reply().ok();
  }

  void getxattr(FuseThread t, FuseRequest in) throws Outcome {
    InlineXattr inline = InlineXattr.named(in.name());
    if (in.xattrBytes() == 0 && inline == InlineXattr.CAPABILITY) {
      caches.onChangeAnnounced(t.pid(), in.node());
      if (vfs.files().awaitsLeaseWithoutCapability(frame.inode(in.node()))) {
        throw new Outcome(ErrorCode.NO_ATTRIBUTE, "the file has no capabilities");
      }
    }
    if (in.name().startsWith(USER)) {
      new SnapshotGuard(vfs).check(in, frame.inode(in.node()), SnapshotGuard.READ);
    }
    if (inline == InlineXattr.ACCESS_ACL && vfs.options().acls()) {
      acl(t, caches.accessAcl(in.node()), in.xattrBytes());
    } else {
      xattr(t, vfs.getXattr(frame.inode(in.node()), in.name()), in.xattrBytes());
    }
  }

  void listxattr(FuseThread t, FuseRequest in) throws Outcome {
    ByteString.Output names = ByteString.newOutput();
    for (ByteString name : vfs.listXattr(CallerRights.ROOT, frame.inode(in.node()))) {
      if (!name.startsWith(TRUSTED) || listsTrusted(in.rights())) {
        names.write(name.toByteArray(), 0, name.size());
        names.write(0);
      }
    }
    xattr(t, names.toByteString(), in.xattrBytes());
  }

  void removexattr(FuseThread t, FuseRequest in) throws Outcome {
    ByteString key = in.name();
    Action removal = caller -> vfs.removeXattr(caller, frame.inode(in.node()), key);
    if (InlineXattr.named(key) == InlineXattr.CAPABILITY) {
      // The kernel also sends this before a write by any user. An append-only file allows only
      // that.
      long inode = frame.inode(in.node());
      InodeFlags.require(
          vfs.files().isOpenToWrite(inode) || InodeFlags.of(vfs.attributes(inode)).allowChange());
      removal.run(CallerRights.ROOT);
    } else {
      change(in, key, _ -> true, removal);
    }
    caches.onXattrChanged(in.node(), in.name());
    t.reply().ok();
  }

  /**
   * Below an overlay, the kernel's flag speaks of the mounter. So the thread's own groups count,
   * too, unless its ids are mapped: they then do not explain why the kernel has let it set a list.
   */
  private static boolean aclKeepsSetgid(FuseRequest request, boolean longForm, Owner owner) {
    if (longForm && request.aclKillsSetgid()) {
      return false;
    }
    CallerRights rights = request.rights();
    return rights.keepsSetgid(owner) || (longForm && !rights.countsAs(owner));
  }

  /** An unknown caller may be a backup. The kernel guards the values in any case. */
  private static boolean listsTrusted(CallerRights rights) {
    return !rights.isKnown() || rights.hasEverywhere(CallerRights.CAP_SYS_ADMIN);
  }

  private void change(
      FuseRequest request, ByteString name, Predicate<Owner> keepsSetgid, Action action)
      throws Outcome {
    InlineXattr inline = InlineXattr.named(name);
    if (inline != null) {
      allowed.run(
          request,
          inline == InlineXattr.CAPABILITY ? Change.CAPABILITY : Change.OTHER,
          keepsSetgid,
          action);
    } else if (!name.startsWith(USER)) {
      // The kernel has asked for CAP_SYS_ADMIN, whoever the owner is.
      action.run(CallerRights.ROOT);
    } else if (!AllowedChanges.tryAs(request.caller(), action)) {
      // The owner counts only in a sticky directory.
      allowed.run(request, Change.OTHER, keepsSetgid, action);
    }
  }

  private void acl(FuseThread t, ByteString acl, long room) {
    if (acl.isEmpty()) {
      t.reply().errno(ErrorCode.NO_ATTRIBUTE.errno());
    } else {
      xattr(t, acl, room);
    }
  }

  /** Replies with a value, or with its size if {@code room} is 0. */
  private void xattr(FuseThread t, ByteString value, long room) {
    if (room == 0) {
      t.reply().size(value.size());
    } else if (value.size() > room) {
      t.reply().errno(ErrorCodes.ERANGE());
    } else {
      value.copyTo(t.memory().data(value.size()));
      t.replyData(value.size());
    }
  }
}
