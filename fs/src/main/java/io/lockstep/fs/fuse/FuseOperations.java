package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.KernelLoans;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RenameEntryReply;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;

/**
 * Serves kernel requests, with one method for each kind: it decodes the request, calls the vfs once
 * and replies. libfuse calls these methods on the {@link FuseThread} that received the request.
 * Immutable.
 */
final class FuseOperations {
  private static final ByteString SELF = ByteString.copyFromUtf8(".");
  private static final ByteString PARENT = ByteString.copyFromUtf8("..");
  private static final int PLACES_MAX = 1 << 15;
  private static final int ENOENT = 2;

  /** How long an operation waits for the kernel to write back pages before it fails. */
  private static final long MAPPED_NS = TimeUnit.SECONDS.toNanos(10);

  private final FuseLibrary fuse;
  private final Vfs vfs;
  private final KernelCache kernelCache;
  private final SizeNotices sizes;
  private final double keepSeconds;
  private final Timeouts timeouts;
  private final LockOperations locks;
  private final XattrOperations xattrs;
  private final MovedDirectories moved;
  private final RequestFrame frame;
  private final Journal journal;

  /**
   * @param device the descriptor of /dev/fuse, once it is open
   */
  FuseOperations(
      FuseLibrary fuse,
      Vfs vfs,
      KernelCache kernelCache,
      MountOptions options,
      IntSupplier device,
      Journal journal) {
    this.fuse = fuse;
    this.vfs = vfs;
    this.journal = journal;
    this.kernelCache = kernelCache;
    this.sizes = new SizeNotices(vfs, kernelCache);
    this.keepSeconds = options.keepSeconds();
    this.moved =
        new MovedDirectories(PLACES_MAX, () -> MountTable.mayHaveMountsBelow(options.mountPoint()));
    this.frame = new RequestFrame(fuse, vfs, moved);
    this.timeouts = new Timeouts(vfs, frame, moved, device, keepSeconds);
    this.locks = new LockOperations(fuse, frame, vfs.locks(), journal);
    this.xattrs = new XattrOperations(fuse, frame, vfs);
    // Reads of a descriptor that lost a lock must fail, so the kernel may not answer them from its
    // pages.
    vfs.locks().onLost(inode -> kernelCache.drop(node(inode)));
    vfs.loans().onOutdated(inode -> kernelCache.dropAttributes(node(inode)));
  }

  RequestFrame frame() {
    return frame;
  }

  LockOperations locks() {
    return locks;
  }

  XattrOperations xattrs() {
    return xattrs;
  }

  // ---- names and attributes

  void lookup(long request, long parent, long name) {
    serve(
        Kind.LOOKUP,
        request,
        parent,
        t -> {
          ByteString asked = t.name(name);
          vfs.loans().onQuestion(t.memory().pid());
          if (asked.equals(SELF)) {
            // The kernel has a file handle of a node that it has forgotten.
            entry(t, parent, vfs.byHandle(inode(parent)));
          } else if (asked.equals(PARENT)) {
            entry(t, vfs.lookup(inode(parent), asked));
          } else {
            Attributes found = vfs.lookup(inode(parent), asked);
            long node = nodeIn(t, parent, found);
            if (found.getType() == FileType.DIRECTORY && node == node(found.getInode())) {
              vfs.loans().onFound(inode(parent), asked, found.getInode());
            }
            if (moved.isWatched(parent)) {
              kernelCache.dropAttributes(parent);
            }
            Attributes shown = sizes.beforeShowing(node, found);
            reply(t, node, shown, timeouts.ofLookup(t.memory(), parent, asked, node, shown));
          }
        });
  }

  /** Does nothing, because the mount keeps nothing for a node. */
  void forget(long request, long node, long lookups) {
    fuse.fuse_reply_none(request);
  }

  void getattr(long request, long node, long fileInfo) {
    serve(
        Kind.GETATTR,
        request,
        node,
        t -> {
          vfs.loans().onQuestion(t.memory().pid());
          vfs.loans().awaitRightNames(lender(node));
          // The kernel sends a descriptor when a program reads behind the end that the kernel
          // knows.
          Attributes shown =
              fileInfo == 0
                  ? sizes.beforeShowing(node, vfs.attributes(inode(node)))
                  : sizes.beforeReadingOn(node, inode(node));
          attributes(t, shown, timeouts.ofStat(node, shown));
        });
  }

  void setattr(long request, long node, long stat, int set, long fileInfo) {
    serve(
        Kind.SETATTR,
        request,
        node,
        t -> {
          AttributeChange change = change(stat, set);
          if (t.memory().setattrKillsPrivileges()) {
            vfs.dropPrivileges(inode(node));
          }
          // Only ftruncate has a handle.
          long handle = fileInfo == 0 ? Files.NO_HANDLE : FuseRequest.handle(fileInfo);
          Caller caller = t.memory().callerWithGroups();
          Attributes after = vfs.setAttributes(caller, inode(node), handle, change);
          sizes.onSet(node, after.getSize());
          attributes(t, after, keepSeconds);
        });
  }

  private static AttributeChange change(long stat, int set) {
    AttributeChange change = new AttributeChange();
    if ((set & LinuxFlags.SET_MODE) != 0) {
      change.mode(StatLayout.mode(stat) & 07777);
    }
    if ((set & LinuxFlags.SET_UID) != 0) {
      change.uid(StatLayout.uid(stat));
    }
    if ((set & LinuxFlags.SET_GID) != 0) {
      change.gid(StatLayout.gid(stat));
    }
    if ((set & LinuxFlags.SET_SIZE) != 0) {
      change.size(StatLayout.size(stat));
    }
    if ((set & LinuxFlags.SET_ATIME_NOW) != 0) {
      change.atimeNow();
    } else if ((set & LinuxFlags.SET_ATIME) != 0) {
      change.atime(StatLayout.atime(stat));
    }
    if ((set & LinuxFlags.SET_MTIME_NOW) != 0) {
      change.mtimeNow();
    } else if ((set & LinuxFlags.SET_MTIME) != 0) {
      change.mtime(StatLayout.mtime(stat));
    }
    return change;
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
            entry(
                t,
                vfs.makeNode(
                    t.caller(),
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
        t -> {
          Attributes made =
              vfs.makeDirectory(t.caller(), inode(parent), t.name(name), mode & 07777);
          entry(t, nodeIn(t, parent, made), made);
        });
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
          vfs.removeDirectory(t.caller(), inode(parent), t.name(name));
          vfs.loans().onRemoved(lender(parent), t.name(name));
          ok(t);
        });
  }

  void symlink(long request, long target, long parent, long name) {
    serve(
        Kind.SYMLINK,
        request,
        parent,
        t -> entry(t, vfs.symlink(t.caller(), inode(parent), t.name(name), t.name(target))));
  }

  void rename(long request, long parent, long name, long newParent, long newName) {
    serve(
        Kind.RENAME,
        request,
        parent,
        t -> {
          rename(t, parent, t.name(name), newParent, t.name(newName), RenameMode.PLAIN);
          ok(t);
        });
  }

  void rename(
      FuseThread t,
      long parent,
      ByteString name,
      long newParent,
      ByteString newName,
      RenameMode mode)
      throws Outcome {
    vfs.loans().onQuestion(t.memory().pid());
    KernelLoans.Rename lent =
        vfs.loans().beginRename(lender(parent), name, lender(newParent), newName, mode);
    RenameEntryReply done = null;
    try {
      done = vfs.rename(t.caller(), inode(parent), name, inode(newParent), newName, mode);
    } finally {
      lent.end(done != null);
    }
    if (done.getMoved().getType() == FileType.DIRECTORY) {
      moved.onRenamed(parent, newParent, node(done.getMoved().getInode()));
    }
    if (mode.exchange() && done.getReplaced().getType() == FileType.DIRECTORY) {
      moved.onRenamed(newParent, parent, node(done.getReplaced().getInode()));
    }
  }

  void link(long request, long node, long newParent, long newName) {
    serve(
        Kind.LINK,
        request,
        node,
        t -> entry(t, vfs.link(t.caller(), inode(node), inode(newParent), t.name(newName))));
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
          Files.Created created =
              vfs.files()
                  .create(
                      t.memory().callerWithGroups(),
                      inode(parent),
                      t.name(name),
                      mode & 07777,
                      LinuxFlags.mode(flags));
          journal.onOpened(created.handle());
          FuseRequest.opened(fileInfo, created.handle(), LinuxFlags.bypassesPages(flags));
          Attributes attributes = created.attributes();
          // The file may have existed, and another mount may be writing it: the kernel must not
          // keep its size.
          long node = node(attributes.getInode());
          sizes.onTold(node, attributes.getSize());
          long entry = t.memory().entry(node, attributes, keepSeconds, 0);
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
          if (t.memory().openKillsPrivileges()) {
            vfs.dropPrivileges(inode(node));
          }
          long handle = vfs.files().open(t.caller(), inode(node), LinuxFlags.mode(flags));
          if (LinuxFlags.mode(flags).truncate()) {
            sizes.onTold(node, 0);
          }
          if (keepSeconds > 0) {
            // The size that the kernel keeps may be older than a close on another mount.
            kernelCache.dropAttributes(node);
          }
          journal.onOpened(handle);
          if (replyOpened(t, handle, LinuxFlags.openReply(flags)) == -ENOENT) {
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
          ByteBuffer target = t.memory().data((int) size);
          int count = vfs.files().read(FuseRequest.handle(fileInfo), offset, target);
          sizes.onRead(node, new Range(offset, offset + count), count < size);
          t.replied(fuse.fuse_reply_buf(request, t.memory().dataAddress(), count));
          vfs.operations().onRead(count);
        });
  }

  void write(long request, long node, long buffer, long size, long offset, long fileInfo) {
    serve(
        Kind.WRITE,
        request,
        node,
        t -> {
          int flags = FuseRequest.flags(fileInfo);
          boolean mapped = t.memory().writesMappedPage();
          if (mapped) {
            t.keepWholeTime();
          }
          if (t.memory().writeKillsPrivileges()) {
            vfs.dropPrivileges(inode(node));
          }
          long handle = FuseRequest.handle(fileInfo);
          ByteBuffer bytes = t.memory().view(buffer, (int) size);
          sizes.write(
              node,
              handle,
              new Range(offset, offset + size),
              !LinuxFlags.bypassesPages(flags) && !mapped,
              () -> write(handle, offset, bytes, flags),
              () -> t.replied(fuse.fuse_reply_write(request, size)));
          vfs.operations().onWritten(size);
          if (LinuxFlags.isAppend(flags)) {
            // The kernel may have pages of the old end, read through other descriptors. An older
            // kernel (6.1) keeps them when a write bypasses them, and no kernel knows the real
            // offset of an append.
            kernelCache.drop(node);
          }
        });
  }

  private void write(long handle, long offset, ByteBuffer bytes, int flags) throws Outcome {
    boolean append = LinuxFlags.isAppend(flags);
    boolean sync = LinuxFlags.isSync(flags);
    if (!append || !journal.wasAppended(bytes, sync)) {
      vfs.files().write(handle, append ? Files.APPEND : offset, bytes, sync);
    }
    journal.onWritten();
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
          int known =
              LinuxFlags.FALLOC_KEEP_SIZE
                  | LinuxFlags.FALLOC_PUNCH_HOLE
                  | LinuxFlags.FALLOC_ZERO_RANGE;
          if ((mode & ~known) != 0) {
            throw new Outcome(ErrorCode.NOT_SUPPORTED, "fallocate mode " + mode);
          }
          if (!t.memory().isRoot()) {
            vfs.dropPrivileges(inode(node));
          }
          long handle = FuseRequest.handle(fileInfo);
          boolean keep = (mode & LinuxFlags.FALLOC_KEEP_SIZE) != 0;
          boolean punch = (mode & LinuxFlags.FALLOC_PUNCH_HOLE) != 0;
          boolean zero = (mode & LinuxFlags.FALLOC_ZERO_RANGE) != 0;
          vfs.files().allocate(handle, offset, length, keep, punch, zero);
          if (!keep) {
            sizes.beforeExtending(node, offset + length);
          }
          ok(t);
        });
  }

  /**
   * Makes the kernel write back what programs of this machine have stored through mappings of the
   * file, so that it counts as data. Such a mapping needs a descriptor that is open to read and
   * write.
   */
  void writeMapped(long node) throws Outcome {
    boolean written =
        !vfs.files().isOpenToReadAndWrite(inode(node)) || kernelCache.dropNow(node, MAPPED_NS);
    if (!written) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the kernel does not write back the file's pages");
    }
  }

  // ---- directories

  void opendir(long request, long node, long fileInfo) {
    serve(
        Kind.OPENDIR,
        request,
        node,
        t -> {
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
          DirectoryBuffer buffer = new DirectoryBuffer(t.memory().data((int) size));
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

  /** The node of what is, or was made, in a directory. */
  private long nodeIn(FuseThread t, long parent, Attributes attributes) {
    long node = node(attributes.getInode());
    boolean directory = attributes.getType() == FileType.DIRECTORY;
    return directory ? moved.onFound(t.memory().pid(), parent, node) : node;
  }

  private void entry(FuseThread t, Attributes attributes) {
    entry(t, node(attributes.getInode()), attributes);
  }

  private void entry(FuseThread t, long node, Attributes found) {
    reply(t, node, sizes.beforeShowing(node, found), timeouts.loose());
  }

  private void reply(FuseThread t, long node, Attributes shown, Timeouts.Entry keep) {
    sizes.onTold(node, shown.getSize());
    long entry = t.memory().entry(node, shown, keep.nameSeconds(), keep.attributeSeconds());
    t.replied(fuse.fuse_reply_entry(t.request(), entry));
  }

  private void attributes(FuseThread t, Attributes attributes, double timeoutSeconds) {
    sizes.onTold(node(attributes.getInode()), attributes.getSize());
    t.replied(fuse.fuse_reply_attr(t.request(), t.memory().stat(attributes), timeoutSeconds));
  }

  /** {@code fuse_open_out: handle 8 | flags 4 | pad 4}. libfuse 2 does not know all the flags. */
  private int replyOpened(FuseThread t, long handle, int flags) {
    int sizeBytes = 2 * Long.BYTES;
    t.memory().data(sizeBytes).putLong(handle).putInt(flags).putInt(0);
    return t.replied(fuse.fuse_reply_buf(t.request(), t.memory().dataAddress(), sizeBytes));
  }

  private void ok(FuseThread t) {
    t.replied(fuse.fuse_reply_err(t.request(), 0));
  }

  private void serve(Kind kind, long request, long node, RequestFrame.Body body) {
    frame.serve(kind, request, node, body);
  }

  private long node(long inode) {
    return frame.node(inode);
  }

  /** The directory under which the names that the kernel keeps in this node are on record. */
  private long lender(long node) {
    // The kernel has other names below an alias than below the directory's own node. No
    // lookup confirms one that is renamed to there, so it is waited out.
    return node == MovedDirectories.withoutAlias(node) ? inode(node) : node;
  }

  private long inode(long node) {
    return frame.inode(node);
  }
}
