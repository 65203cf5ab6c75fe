package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.vfs.InlineXattr;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Caller;

/** Serves the kernel's requests for extended attributes. Immutable. */
final class XattrOperations {
  private static final int ERANGE = 34;
  private static final ByteString TRUSTED = ByteString.copyFromUtf8("trusted.");

  private final FuseLibrary fuse;
  private final RequestFrame frame;
  private final Vfs vfs;
  private final KernelCaches caches;

  XattrOperations(FuseLibrary fuse, RequestFrame frame, Vfs vfs, KernelCaches caches) {
    this.fuse = fuse;
    this.frame = frame;
    this.vfs = vfs;
    this.caches = caches;
  }

  void setxattr(long request, long node, long name, long value, long size, int flags) {
    frame.serve(
        Kind.SETXATTR,
        request,
        node,
        t -> {
          vfs.setXattr(
              changer(t, node, name),
              frame.inode(node),
              t.name(name),
              t.memory().bytes(value, (int) size),
              (flags & LinuxFlags.XATTR_CREATE) != 0,
              (flags & LinuxFlags.XATTR_REPLACE) != 0);
          caches.onXattrChanged(node, t.name(name));
          t.replied(fuse.fuse_reply_err(request, 0));
        });
  }

  void getxattr(long request, long node, long name, long size) {
    frame.serve(
        Kind.GETXATTR,
        request,
        node,
        t -> {
          InlineXattr inline = InlineXattr.named(t.name(name));
          if (size == 0 && inline == InlineXattr.CAPABILITY) {
            caches.onChangeAnnounced(t.pid(), node);
            if (vfs.files().awaitsLeaseWithoutCapability(frame.inode(node))) {
              throw new Outcome(ErrorCode.NO_ATTRIBUTE, "the file has no capabilities");
            }
          }
          if (inline == InlineXattr.ACCESS_ACL && vfs.options().acls()) {
            acl(t, caches.accessAcl(node), size);
          } else {
            xattr(t, vfs.getXattr(frame.inode(node), t.name(name)), size);
          }
        });
  }

  void listxattr(long request, long node, long size) {
    frame.serve(
        Kind.LISTXATTR,
        request,
        node,
        t -> {
          ByteString.Output names = ByteString.newOutput();
          for (ByteString name : vfs.listXattr(CallerRights.ROOT, frame.inode(node))) {
            if (!name.startsWith(TRUSTED)
                || t.memory().rights().hasEverywhere(CallerRights.CAP_SYS_ADMIN)) {
              names.write(name.toByteArray(), 0, name.size());
              names.write(0);
            }
          }
          xattr(t, names.toByteString(), size);
        });
  }

  void removexattr(long request, long node, long name) {
    frame.serve(
        Kind.REMOVEXATTR,
        request,
        node,
        t -> {
          vfs.removeXattr(changer(t, node, name), frame.inode(node), t.name(name));
          caches.onXattrChanged(node, t.name(name));
          t.replied(fuse.fuse_reply_err(request, 0));
        });
  }

  /**
   * The kernel passes on a change in {@code trusted.} only from a caller with CAP_SYS_ADMIN, and
   * one of capabilities only with CAP_SETFCAP or before a write.
   */
  private Caller changer(FuseThread t, long node, long name) throws Outcome {
    return t.name(name).startsWith(TRUSTED)
            || InlineXattr.named(t.name(name)) == InlineXattr.CAPABILITY
        ? CallerRights.ROOT
        : t.memory().callerToChange(vfs, frame.inode(node), CallerRights.Change.OTHER);
  }

  private void acl(FuseThread t, ByteString acl, long room) {
    if (acl.isEmpty()) {
      t.replied(fuse.fuse_reply_err(t.request(), ErrorCode.NO_ATTRIBUTE.errno()));
    } else {
      xattr(t, acl, room);
    }
  }

  /** Replies with a value, or with its size if {@code room} is 0. */
  private void xattr(FuseThread t, ByteString value, long room) {
    if (room == 0) {
      t.replied(fuse.fuse_reply_xattr(t.request(), value.size()));
    } else if (value.size() > room) {
      t.replied(fuse.fuse_reply_err(t.request(), ERANGE));
    } else {
      value.copyTo(t.memory().data(value.size()));
      t.replied(fuse.fuse_reply_buf(t.request(), t.memory().dataAddress(), value.size()));
    }
  }
}
