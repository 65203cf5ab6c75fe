package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.kernel.KernelCaches.NewFile;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.fs.kernel.Write;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import java.nio.ByteBuffer;

/**
 * Serves kernel requests, with one method for each kind: it decodes the request, calls the vfs once
 * and replies. If the answer changes what the kernel caches, that call goes through {@link
 * KernelCaches}. libfuse calls these methods on the {@link FuseThread} that received the request.
 * Immutable.
 */
final class FuseOperations {
  private static final int ENOENT = 2;

  /** See {@link FuseRequest#maybeTurnIntoCreate}. */
  private static final ByteString NO_NAME = ByteString.copyFromUtf8("/");

  private final FuseLibrary fuse;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final KernelWrites writes;
  private final LockOperations locks;
  private final XattrOperations xattrs;
  private final AttributeOperations changes;
  private final RequestFrame frame;
  private final Journal journal;

  FuseOperations(FuseLibrary fuse, Vfs vfs, KernelCaches caches, Journal journal) {
    this.fuse = fuse;
    this.vfs = vfs;
    this.caches = caches;
    this.writes = new KernelWrites(vfs, caches, journal);
    this.journal = journal;
    this.frame = new RequestFrame(fuse, vfs, caches);
    this.locks = new LockOperations(fuse, frame, vfs.locks(), journal);
    this.changes = new AttributeOperations(fuse, frame, vfs, caches, journal);
    this.xattrs = new XattrOperations(fuse, frame, vfs, caches);
  }

  RequestFrame frame() {
    return frame;
  }

  LockOperations locks() {
    return locks;
  }

  AttributeOperations changes() {
    return changes;
  }

  XattrOperations xattrs() {
    return xattrs;
  }

  // ---- names and attributes

  void lookup(long request, long parent, long name) {
    serve(
        Kind.LOOKUP, request, parent, t -> entry(t, caches.lookup(t.pid(), parent, t.name(name))));
  }

  /** Does nothing, because the mount keeps nothing for a node. */
  void forget(long request, long node, long lookups) {
    fuse.fuse_reply_none(request);
  }

  void getattr(long request, long node, long fileInfo) {
    // The kernel sends a descriptor when a program reads behind the end that the kernel knows.
    boolean readsOn = fileInfo != 0;
    serve(
        Kind.GETATTR, request, node, t -> attributes(t, caches.attributes(t.pid(), node, readsOn)));
  }

  void readlink(long request, long node) {
    serve(
        Kind.READLINK,
        request,
        node,
        t -> {
          ByteString target = vfs.readLink(inode(node));
          ByteBuffer buffer = t.memory().data(target.size() + 1);
          target.copyTo(buffer);
          buffer.put((byte) 0);
          t.replied(fuse.fuse_reply_readlink(request, t.memory().dataAddress()));
        });
  }

  void mknod(long request, long parent, long name, int mode, long device) {
    serve(
        Kind.MKNOD,
        request,
        parent,
        t ->
            made(
                t,
                parent,
                vfs.makeCheckedNode(
                    creator(t, t.caller()),
                    inode(parent),
                    t.name(name),
                    StatLayout.type(mode),
                    mode & 07777,
                    StatLayout.rdev(device))));
  }

  void mkdir(long request, long parent, long name, int mode) {
    serve(
        Kind.MKDIR,
        request,
        parent,
        t ->
            made(
                t,
                parent,
                vfs.makeDirectory(
                    creator(t, t.caller()), inode(parent), t.name(name), mode & 07777)));
  }

  /** Without access control lists, the kernel has applied the umask. */
  private Caller creator(FuseThread t, Caller caller) {
    return vfs.options().acls() ? caller.toBuilder().setUmask(t.memory().umask()).build() : caller;
  }

  void unlink(long request, long parent, long name) {
    serve(
        Kind.UNLINK,
        request,
        parent,
        t -> {
          vfs.unlink(t.caller(), inode(parent), t.name(name));
          ok(t);
        });
  }

  void rmdir(long request, long parent, long name) {
    serve(
        Kind.RMDIR,
        request,
        parent,
        t -> {
          caches.removeDirectory(t.caller(), parent, t.name(name));
          ok(t);
        });
  }

  void symlink(long request, long target, long parent, long name) {
    serve(
        Kind.SYMLINK,
        request,
        parent,
        t -> made(t, parent, vfs.symlink(t.caller(), inode(parent), t.name(name), t.name(target))));
  }

  void rename(long request, long parent, long name, long newParent, long newName) {
    serve(
        Kind.RENAME,
        request,
        parent,
        t -> {
          Name from = new Name(parent, t.name(name));
          Name to = new Name(newParent, t.name(newName));
          caches.rename(t.pid(), t.caller(), from, to, RenameMode.PLAIN);
          ok(t);
        });
  }

  void link(long request, long node, long newParent, long newName) {
    serve(
        Kind.LINK,
        request,
        node,
        t ->
            made(
                t,
                newParent,
                vfs.link(t.caller(), inode(node), inode(newParent), t.name(newName))));
  }

  void access(long request, long node, int wanted) {
    serve(
        Kind.ACCESS,
        request,
        node,
        t -> {
          vfs.access(t.memory().callerWithGroups(), inode(node), wanted);
          ok(t);
        });
  }

  void statfs(long request, long node) {
    serve(
        Kind.STATFS,
        request,
        node,
        t -> t.replied(fuse.fuse_reply_statfs(request, t.statvfs(vfs.statFilesystem()))));
  }

  // ---- files

  void create(long request, long parent, long name, int mode, long fileInfo) {
    serve(
        Kind.CREATE,
        request,
        parent,
        t -> {
          int flags = FuseRequest.flags(fileInfo);
          Caller caller = creator(t, t.memory().callerWithGroups());
          OpenMode how = LinuxFlags.mode(flags);
          ByteString given = t.name(name);
          NewFile created =
              caches.create(
                  caller,
                  parent,
                  given.equals(NO_NAME) ? null : given,
                  mode & 07777,
                  how,
                  t.memory()::needsKernelToOpen);
          journal.onOpened(created.handle());
          FuseRequest.opened(fileInfo, created.handle(), LinuxFlags.bypassesPages(flags));
          long entry = t.memory().entry(created.answer());
          if (t.replied(fuse.fuse_reply_create(request, entry, fileInfo)) == -ENOENT) {
            // The program no longer waits for the descriptor, so the kernel will never close it.
            vfs.files().release(created.handle());
          }
        });
  }

  void open(long request, long node, long fileInfo) {
    serve(
        Kind.OPEN,
        request,
        node,
        t -> {
          int flags = FuseRequest.flags(fileInfo);
          maybeMarkRead(node, fileInfo);
          OpenMode how = LinuxFlags.mode(flags);
          boolean kills = how.truncate() && t.memory().openKillsPrivileges();
          long handle = writes.open(node, how, kills ? t.memory()::lostBits : null);
          journal.onOpened(handle);
          int keep = caches.tryKeepPages(handle) ? LinuxFlags.FOPEN_KEEP_CACHE : 0;
          if (replyOpened(t, handle, keep | LinuxFlags.openReply(flags)) == -ENOENT) {
            vfs.files().release(handle);
          }
        });
  }

  void read(long request, long node, long size, long offset, long fileInfo) {
    serve(
        Kind.READ,
        request,
        node,
        t -> {
          maybeMarkRead(node, fileInfo);
          ByteBuffer target = t.memory().data((int) size);
          long handle = FuseRequest.handle(fileInfo);
          Runnable ended =
              caches.beforeRead(
                  node, handle, new Range(offset, offset + size), !t.memory().readsPages());
          try {
            int count = caches.read(node, handle, offset, target, t.memory().readsAhead(size));
            t.replied(fuse.fuse_reply_buf(request, t.memory().dataAddress(), count));
            vfs.operations().onRead(count);
          } finally {
            ended.run();
          }
        });
  }

  private void maybeMarkRead(long node, long fileInfo) {
    if (LinuxFlags.movesAtime(FuseRequest.flags(fileInfo))) {
      vfs.markRead(inode(node));
    }
  }

  void write(long request, long node, long buffer, long size, long offset, long fileInfo) {
    serve(
        Kind.WRITE,
        request,
        node,
        t -> {
          Write write =
              t.memory().write(FuseRequest.handle(fileInfo), new Range(offset, offset + size));
          ByteBuffer bytes = t.memory().view(buffer, (int) size);
          boolean sync = LinuxFlags.isSync(FuseRequest.flags(fileInfo));
          boolean kills = t.memory().writeKillsPrivileges();
          if (write.route() == Route.MAPPING) {
            t.keepWholeTime();
          }
          writes.write(
              write, bytes, sync, kills ? t.memory()::lostBits : null, () -> written(t, size));
        });
  }

  void flush(long request, long node, long fileInfo) {
    serve(
        Kind.FLUSH,
        request,
        node,
        t -> {
          try {
            vfs.files().flush(FuseRequest.handle(fileInfo));
            journal.onWritten();
          } finally {
            // Only after the flush: the next holder of the locks must see what was written under
            // them.
            locks.onFlush(node, fileInfo);
          }
          ok(t);
        });
  }

  void release(long request, long node, long fileInfo) {
    serve(
        Kind.RELEASE,
        request,
        node,
        t -> {
          locks.onRelease(fileInfo);
          vfs.files().release(FuseRequest.handle(fileInfo));
          ok(t);
        });
  }

  void fsync(long request, long node, int dataOnly, long fileInfo) {
    serve(
        Kind.FSYNC,
        request,
        node,
        t -> {
          vfs.files().fsync(FuseRequest.handle(fileInfo), dataOnly == 0);
          journal.onWritten();
          ok(t);
        });
  }

  void fallocate(long request, long node, int mode, long offset, long length, long fileInfo) {
    serve(
        Kind.FALLOCATE,
        request,
        node,
        t -> {
          long handle = FuseRequest.handle(fileInfo);
          writes.allocate(handle, mode, offset, length, t.memory()::lostBitsUnlessCapable);
          ok(t);
        });
  }

  // ---- directories

  void opendir(long request, long node, long fileInfo) {
    serve(
        Kind.OPENDIR,
        request,
        node,
        t -> {
          maybeMarkRead(node, fileInfo);
          long handle = vfs.directories().open(inode(node));
          journal.onDirectoryOpened(handle, inode(node));
          if (replyOpened(t, handle, 0) == -ENOENT) {
            vfs.directories().release(handle);
          }
        });
  }

  void readdir(long request, long node, long size, long cursor, long fileInfo) {
    serve(
        Kind.READDIR,
        request,
        node,
        t -> {
          DirectoryBuffer buffer = new DirectoryBuffer(t.memory().data((int) size), caches::shown);
          vfs.directories().read(FuseRequest.handle(fileInfo), cursor, false, buffer);
          t.replied(fuse.fuse_reply_buf(request, t.memory().dataAddress(), buffer.sizeBytes()));
        });
  }

  void releasedir(long request, long node, long fileInfo) {
    serve(
        Kind.RELEASEDIR,
        request,
        node,
        t -> {
          vfs.directories().release(FuseRequest.handle(fileInfo));
          ok(t);
        });
  }

  void fsyncdir(long request, long node, int dataOnly, long fileInfo) {
    serve(
        Kind.FSYNCDIR,
        request,
        node,
        t -> {
          vfs.fsyncDirectory(inode(node));
          ok(t);
        });
  }

  // ---- replies

  private void made(FuseThread t, long parent, Attributes made) {
    entry(t, caches.made(t.pid(), parent, made));
  }

  private void entry(FuseThread t, Answer answer) {
    t.replied(fuse.fuse_reply_entry(t.request(), t.memory().entry(answer)));
  }

  private void attributes(FuseThread t, Answer answer) {
    long stat = t.memory().stat(answer.attributes());
    t.replied(fuse.fuse_reply_attr(t.request(), stat, answer.attributeSeconds()));
  }

  /** {@code fuse_open_out: handle 8 | flags 4 | pad 4}. libfuse 2 does not know all the flags. */
  private int replyOpened(FuseThread t, long handle, int flags) {
    int sizeBytes = 2 * Long.BYTES;
    t.memory().data(sizeBytes).putLong(handle).putInt(flags).putInt(0);
    return t.replied(fuse.fuse_reply_buf(t.request(), t.memory().dataAddress(), sizeBytes));
  }

  private void written(FuseThread t, long size) {
    // Before the answer, or the program's next append would wait for this thread.
    t.endTurn();
    t.replied(fuse.fuse_reply_write(t.request(), size));
    vfs.operations().onWritten(size);
  }

  private void ok(FuseThread t) {
    t.replied(fuse.fuse_reply_err(t.request(), 0));
  }

  private void serve(Kind kind, long request, long node, RequestFrame.Body body) {
    frame.serve(kind, request, node, body);
  }

  private long inode(long node) {
    return frame.inode(node);
  }
}
