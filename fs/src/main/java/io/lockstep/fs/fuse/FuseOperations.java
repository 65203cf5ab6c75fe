package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.kernel.KernelCaches.NewFile;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.OperationLog.Kind;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import java.nio.ByteBuffer;

/**
 * Serves kernel requests, with one method for each kind: it decodes the request, calls the vfs once
 * and replies. If the answer changes what the kernel caches, that call goes through {@link
 * KernelCaches}. libfuse calls these methods on the {@link FuseThread} that received the request.
 * Immutable.
 */
final class FuseOperations {
  private static final int ENOENT = 2;

  /** See {@link KernelRequest#maybeTurnIntoCreate}. */
  private static final ByteString NO_NAME = ByteString.copyFromUtf8("/");

  final RequestFrame frame;
  final LockOperations locks;
  final XattrOperations xattrs;
  final AttributeOperations changes;
  private final FuseLibrary fuse;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final KernelWrites writes;
  private final Journal journal;

  FuseOperations(
      FuseLibrary fuse, Vfs vfs, KernelCaches caches, Journal journal, WaitingPrograms programs) {
    this.fuse = fuse;
    this.vfs = vfs;
    this.caches = caches;
    this.writes = new KernelWrites(vfs, caches, journal);
    this.journal = journal;
    this.frame = new RequestFrame(fuse, vfs, caches, journal);
    this.locks = new LockOperations(fuse, frame, vfs, journal, programs);
    this.changes = new AttributeOperations(fuse, frame, vfs, caches, journal);
    this.xattrs = new XattrOperations(fuse, frame, vfs, caches);
  }

  // ---- names and attributes

  void lookup(FuseThread t, FuseRequest in) throws Outcome {
    entry(t, caches.lookup(t.pid(), in.node(), in.name()));
  }

  /** Does nothing, because the mount keeps nothing for a node. */
  void forget(long request, long node, long lookups) {
    fuse.fuse_reply_none(request);
  }

  void getattr(FuseThread t, FuseRequest in) throws Outcome {
    // The kernel sends a descriptor when a program reads behind the end that the kernel knows.
    Answer answer = caches.attributes(t.pid(), in.node(), in.namesHandle());
    long stat = in.stat(answer.attributes());
    t.replied(fuse.fuse_reply_attr(t.request(), stat, answer.attributeSeconds()));
  }

  void readlink(FuseThread t, FuseRequest in) throws Outcome {
    ByteString target = vfs.readLink(inode(in));
    ByteBuffer buffer = in.data(target.size() + 1);
    target.copyTo(buffer);
    buffer.put((byte) 0);
    t.replied(fuse.fuse_reply_readlink(t.request(), in.dataAddress()));
  }

  void mknod(FuseThread t, FuseRequest in) throws Outcome {
    Caller caller = creator(t, t.caller());
    FileType type = StatLayout.type(in.mode());
    long rdev = StatLayout.rdev(in.device());
    made(t, vfs.makeCheckedNode(caller, inode(in), in.name(), type, in.mode() & 07777, rdev));
  }

  void mkdir(FuseThread t, FuseRequest in) throws Outcome {
    made(t, vfs.makeDirectory(creator(t, t.caller()), inode(in), in.name(), in.mode() & 07777));
  }

  /** Without access control lists, the kernel has applied the umask. */
  private Caller creator(FuseThread t, Caller caller) {
    return vfs.options().acls() ? caller.toBuilder().setUmask(t.memory().umask()).build() : caller;
  }

  void unlink(FuseThread t, FuseRequest in) throws Outcome {
    vfs.unlink(t.caller(), inode(in), in.name());
    ok(t);
  }

  void rmdir(FuseThread t, FuseRequest in) throws Outcome {
    caches.removeDirectory(t.caller(), in.node(), in.name());
    ok(t);
  }

  void symlink(FuseThread t, FuseRequest in) throws Outcome {
    made(t, vfs.symlink(t.caller(), inode(in), in.name(), in.secondName()));
  }

  void rename(FuseThread t, FuseRequest in) throws Outcome {
    Name from = new Name(in.node(), in.name());
    Name to = new Name(in.newParent(), in.secondName());
    caches.rename(t.pid(), t.caller(), from, to, in.renameMode());
    ok(t);
  }

  void link(long request, long node, long newParent, long newName) {
    RequestFrame.Body body =
        t -> made(t, vfs.link(t.caller(), frame.inode(node), inode(t.memory()), t.name(newName)));
    frame.serve(Kind.LINK, request, node, body);
  }

  void access(FuseThread t, FuseRequest in) throws Outcome {
    vfs.access(in.callerWithGroups(), inode(in), in.mode());
    ok(t);
  }

  void statfs(FuseThread t, FuseRequest in) throws Outcome {
    t.replied(fuse.fuse_reply_statfs(t.request(), t.statvfs(vfs.statFilesystem())));
  }

  // ---- files

  void create(long request, long parent, long name, int mode, long fileInfo) {
    frame.serve(Kind.CREATE, request, parent, t -> createFile(t, t.name(name), mode, fileInfo));
  }

  private void createFile(FuseThread t, ByteString given, int mode, long fileInfo) throws Outcome {
    FuseRequest in = t.memory();
    Caller caller = creator(t, in.callerWithGroups());
    OpenMode how = LinuxFlags.mode(in.openFlags());
    ByteString name = given.equals(NO_NAME) ? null : given;
    NewFile created =
        caches.create(caller, in.node(), name, mode & 07777, how, in::needsKernelToOpen);
    journal.onOpened(created.handle());
    frame.fences().onOpened(created.handle(), in.pid());
    FuseRequest.opened(fileInfo, created.handle(), LinuxFlags.bypassesPages(in.openFlags()));
    long entry = in.entry(created.answer());
    if (t.replied(fuse.fuse_reply_create(t.request(), entry, fileInfo)) == -ENOENT) {
      abandon(created.handle());
    }
  }

  void open(FuseThread t, FuseRequest in) throws Outcome {
    int flags = in.openFlags();
    maybeMarkOpened(in);
    OpenMode how = LinuxFlags.mode(flags);
    boolean kills = how.truncate() && in.openKillsPrivileges();
    long handle = writes.open(in.pid(), in.node(), how, kills ? in::lostBits : null);
    journal.onOpened(handle);
    frame.fences().onOpened(handle, in.pid());
    int keep = caches.tryKeepPages(handle) ? LinuxFlags.FOPEN_KEEP_CACHE : 0;
    if (replyOpened(t, handle, keep | LinuxFlags.openReply(flags)) == -ENOENT) {
      abandon(handle);
    }
    caches.onAnswered(in.pid());
  }

  /** The program no longer waits for the descriptor, so the kernel will never close it. */
  private void abandon(long handle) throws Outcome {
    frame.fences().onReleased(handle);
    vfs.files().release(handle);
  }

  void read(FuseThread t, FuseRequest in) throws Outcome {
    maybeMarkRead(in);
    ByteBuffer target = in.data(in.askedBytes());
    long handle = in.handle();
    Runnable ended = caches.beforeRead(in.pid(), in.node(), handle, in.range(), !in.usesPages());
    try {
      int count = caches.read(in.node(), handle, in.offset(), target, in.readsAhead());
      t.replied(fuse.fuse_reply_buf(t.request(), in.dataAddress(), count));
      vfs.operations().onRead(count);
    } finally {
      ended.run();
    }
  }

  private void maybeMarkOpened(FuseRequest in) {
    if (LinuxFlags.movesAtime(in.openFlags())) {
      vfs.markOpened(inode(in));
    }
  }

  private void maybeMarkRead(FuseRequest in) {
    if (LinuxFlags.movesAtime(in.openFlags())) {
      vfs.markRead(inode(in));
    }
  }

  void write(FuseThread t, FuseRequest in) throws Outcome {
    ByteBuffer bytes = in.writtenBytes();
    boolean sync = LinuxFlags.isSync(in.openFlags());
    boolean kills = in.writeKillsPrivileges();
    if (in.isMappedWrite()) {
      t.keepWholeTime();
    }
    writes.write(in.write(), bytes, sync, kills ? in::lostBits : null, () -> written(t, in));
  }

  void flush(FuseThread t, FuseRequest in) throws Outcome {
    try {
      vfs.files().flush(in.handle());
      journal.onWritten();
    } finally {
      // Only after the flush: the next holder of the locks must see what was written under them.
      locks.onFlush(in);
    }
    ok(t);
  }

  void release(FuseThread t, FuseRequest in) throws Outcome {
    vfs.locks().close(in.handle());
    vfs.files().release(in.handle());
    ok(t);
  }

  void fsync(FuseThread t, FuseRequest in) throws Outcome {
    vfs.files().fsync(in.handle(), !in.syncsDataOnly());
    journal.onWritten();
    ok(t);
  }

  void fallocate(FuseThread t, FuseRequest in) throws Outcome {
    int mode = in.allocateMode();
    writes.allocate(in.handle(), mode, in.offset(), in.allocatedBytes(), in::lostBitsUnlessCapable);
    ok(t);
  }

  // ---- directories

  void opendir(FuseThread t, FuseRequest in) throws Outcome {
    maybeMarkOpened(in);
    long handle = vfs.directories().open(inode(in));
    journal.onDirectoryOpened(handle, inode(in));
    if (replyOpened(t, handle, 0) == -ENOENT) {
      vfs.directories().release(handle);
    }
  }

  void readdir(FuseThread t, FuseRequest in) throws Outcome {
    DirectoryBuffer buffer = new DirectoryBuffer(in.data(in.askedBytes()), caches::shown);
    vfs.directories().read(in.handle(), in.offset(), false, buffer);
    t.replied(fuse.fuse_reply_buf(t.request(), in.dataAddress(), buffer.sizeBytes()));
  }

  void releasedir(FuseThread t, FuseRequest in) throws Outcome {
    vfs.directories().release(in.handle());
    ok(t);
  }

  void fsyncdir(FuseThread t, FuseRequest in) throws Outcome {
    vfs.fsyncDirectory(inode(in));
    ok(t);
  }

  // ---- replies

  private void made(FuseThread t, Attributes made) {
    entry(t, caches.made(t.pid(), t.memory().node(), made));
  }

  private void entry(FuseThread t, Answer answer) {
    t.replied(fuse.fuse_reply_entry(t.request(), t.memory().entry(answer)));
  }

  /** {@code fuse_open_out: handle 8 | flags 4 | pad 4}. libfuse 2 does not know all the flags. */
  private int replyOpened(FuseThread t, long handle, int flags) {
    int sizeBytes = 2 * Long.BYTES;
    t.memory().data(sizeBytes).putLong(handle).putInt(flags).putInt(0);
    return t.replied(fuse.fuse_reply_buf(t.request(), t.memory().dataAddress(), sizeBytes));
  }

  private void written(FuseThread t, FuseRequest in) {
    int size = in.askedBytes();
    // Before the answer, or the program's next append would wait for this thread.
    t.endTurn();
    t.replied(fuse.fuse_reply_write(t.request(), size));
    vfs.operations().onWritten(size);
  }

  private void ok(FuseThread t) {
    t.replied(fuse.fuse_reply_err(t.request(), 0));
  }

  private long inode(FuseRequest in) {
    return frame.inode(in.node());
  }
}
