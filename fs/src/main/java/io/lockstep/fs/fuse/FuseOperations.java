package io.lockstep.fs.fuse;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.kernel.DirectoryOffsets;
import io.lockstep.fs.kernel.HeldNodes;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.kernel.KernelCaches.Name;
import io.lockstep.fs.kernel.KernelCaches.NewFile;
import io.lockstep.fs.kernel.KernelWrites;
import io.lockstep.fs.vfs.Directories;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.reads.ReceivedBytes;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.posix.EntryNames;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * Serves kernel requests, with one method for each kind: it decodes the request, calls the vfs once
 * and replies. If the answer changes what the kernel caches, that call goes through {@link
 * KernelCaches}. These methods run on the {@link FuseThread} that received the request. Immutable.
 */
final class FuseOperations {
  private static final ByteString NO_NAME = ByteString.copyFromUtf8("/");

  final RequestFrame frame;
  final LockOperations locks;
  final XattrOperations xattrs;
  final AttributeOperations changes;
  final FlagOperations flags;
  final HeldNodes held;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final KernelWrites writes;
  private final Journal journal;
  private final SnapshotGuard snapshots;

  FuseOperations(
      FuseReply.Channel channel,
      Vfs vfs,
      KernelCaches caches,
      Journal journal,
      WaitingPrograms programs,
      Path mountPoint) {
    this.vfs = vfs;
    this.caches = caches;
    this.writes = new KernelWrites(vfs, caches, journal);
    this.journal = journal;
    this.snapshots = new SnapshotGuard(vfs);
    this.frame =
        new RequestFrame(vfs, caches, new LockFences(journal, mountPoint, vfs.clock()::nowNs));
    this.locks = new LockOperations(channel, frame, vfs, journal, programs);
    this.changes = new AttributeOperations(frame, vfs, caches, journal);
    this.held = new HeldNodes(vfs.held(), journal);
    this.flags = new FlagOperations(vfs, caches);
    this.xattrs = new XattrOperations(frame, vfs, caches);
  }

  // ---- names and attributes

  void lookup(FuseThread t, FuseRequest in) throws Outcome {
    // The kernel asks for "." to resolve a file handle, which needs no right to search.
    if (!EntryNames.isSpecial(in.name())) {
      snapshots.check(in, inode(in), SnapshotGuard.EXECUTE);
    }
    found(t, caches.lookup(t.pid(), in.node(), in.name()));
  }

  void forget(FuseRequest in) {
    in.forEachForgotten(node -> held.onForgotten(caches.inode(node)));
  }

  void getattr(FuseThread t, FuseRequest in) throws Outcome {
    // The kernel sends a descriptor when a program reads behind the end that the kernel knows.
    Answer answer = caches.attributes(t.pid(), in.node(), in.namesHandle());
    if (in.namesHandle()) {
      vfs.files().lockOut().checkSize(in.namedHandle(), answer.attributes().getSize());
    }
    t.reply().attributes(answer);
  }

  /** A stat that asks for the time of birth. */
  void statx(FuseThread t, FuseRequest in) throws Outcome {
    t.reply().statx(caches.attributes(t.pid(), in.node(), false));
  }

  void readlink(FuseThread t, FuseRequest in) throws Outcome {
    ByteString target = vfs.readLink(inode(in));
    target.copyTo(in.data(target.size()));
    t.replyData(target.size());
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

  void link(FuseThread t, FuseRequest in) throws Outcome {
    made(t, vfs.link(t.caller(), frame.inode(in.subject()), inode(in), in.name()));
  }

  void access(FuseThread t, FuseRequest in) throws Outcome {
    vfs.access(in.callerWithGroups(), inode(in), in.mode());
    ok(t);
  }

  void statfs(FuseThread t, FuseRequest in) throws Outcome {
    t.reply()
        .statfs(
            vfs.hasAccounts()
                ? vfs.statFilesystem(in.knownCaller(), inode(in))
                : vfs.statFilesystem());
  }

  void syncfs(FuseThread t, FuseRequest in) throws Outcome {
    vfs.syncFilesystem();
    ok(t);
  }

  // ---- files

  void create(FuseThread t, FuseRequest in) throws Outcome {
    Caller caller = creator(t, in.callerWithGroups());
    OpenMode how = LinuxFlags.mode(in.openFlags());
    // An earlier process may have left a TMPFILE as a CREATE of its name, which is "/" (P17).
    ByteString given = in.name();
    ByteString name = given.equals(NO_NAME) ? null : given;
    NewFile created =
        caches.create(caller, in.node(), name, in.mode() & 07777, how, in::needsKernelToOpen);
    journal.onOpened(created.handle());
    frame.fences().onOpened(created.handle(), vfs.files().inode(created.handle()), in.pid());
    int replyFlags = LinuxFlags.createReply(in.openFlags());
    if (!t.reply().tryCreated(created.answer(), created.handle(), replyFlags)) {
      abandon(created.handle());
    }
  }

  void open(FuseThread t, FuseRequest in) throws Outcome {
    int flags = in.openFlags();
    snapshots.check(
        in, inode(in), LinuxFlags.executes(flags) ? SnapshotGuard.EXECUTE : SnapshotGuard.READ);
    maybeMarkOpened(in);
    OpenMode how = LinuxFlags.mode(flags);
    boolean kills = how.truncate() && in.openKillsPrivileges();
    long handle = writes.open(in.pid(), in.user(), in.node(), how, kills ? in::lostBits : null);
    journal.onOpened(handle);
    frame.fences().onOpened(handle, frame.inode(in.node()), in.pid());
    int keep = caches.tryKeepPages(handle) ? LinuxFlags.FOPEN_KEEP_CACHE : 0;
    boolean spared = !how.write() && vfs.files().lockOut().coversPages(inode(in));
    int bypass = spared ? LinuxFlags.FOPEN_DIRECT_IO : 0;
    if (!t.reply().tryOpened(handle, keep | bypass | LinuxFlags.openReply(flags))) {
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
    try (ReceivedBytes received = new ReceivedBytes(target.remaining())) {
      int count = caches.read(in.node(), handle, in.offset(), target, received, in.readsAhead());
      ByteBuffer kept = received.bytes();
      if (kept == null) {
        t.replyData(count);
      } else {
        t.replyData(kept);
      }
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
    Durability durability = LinuxFlags.durability(in.openFlags());
    boolean kills = in.writeKillsPrivileges();
    if (in.isMappedWrite()) {
      t.keepWholeTime();
    }
    vfs.files().get(in.handle()).content().setSparesLaterOpens(LinuxFlags.isDirect(in.openFlags()));
    writes.write(in.write(), bytes, durability, kills ? in::lostBits : null, () -> written(t, in));
  }

  void flush(FuseThread t, FuseRequest in) throws Outcome {
    try {
      caches.flush(in.pid(), in.closingOwner(), in.handle());
      journal.onWritten();
    } finally {
      // Only after the flush: the next holder of the locks must see what was written under them.
      locks.onFlush(in);
    }
    ok(t);
  }

  void release(FuseThread t, FuseRequest in) throws Outcome {
    vfs.markClosed(inode(in));
    vfs.locks().close(in.handle());
    caches.release(in.handle());
    ok(t);
  }

  void fsync(FuseThread t, FuseRequest in) throws Outcome {
    caches.fsync(in.pid(), in.handle(), !in.syncsDataOnly());
    journal.onWritten();
    ok(t);
  }

  void fallocate(FuseThread t, FuseRequest in) throws Outcome {
    int mode = in.allocateMode();
    writes.allocate(in.handle(), mode, in.offset(), in.allocatedBytes(), in::lostBitsUnlessCapable);
    ok(t);
  }

  /** The kernel asks only for data and holes. */
  void lseek(FuseThread t, FuseRequest in) throws Outcome {
    int whence = in.whence();
    if (whence != LinuxFlags.SEEK_DATA && whence != LinuxFlags.SEEK_HOLE) {
      throw new Outcome(ErrorCode.INVALID_ARGUMENT, "lseek with " + whence);
    }
    boolean hole = whence == LinuxFlags.SEEK_HOLE;
    t.reply().offset(caches.seek(in.node(), in.handle(), in.offset(), hole));
  }

  // ---- directories

  void opendir(FuseThread t, FuseRequest in) throws Outcome {
    snapshots.check(in, inode(in), SnapshotGuard.READ);
    maybeMarkOpened(in);
    long handle = vfs.directories().open(inode(in), in.user());
    journal.onDirectoryOpened(handle, inode(in));
    if (!t.reply().tryOpened(handle, 0)) {
      vfs.directories().release(handle);
    }
  }

  void readdir(FuseThread t, FuseRequest in) throws Outcome {
    DirectoryBuffer buffer = new DirectoryBuffer(in.data(in.askedBytes()), caches::shown);
    list(in, buffer);
    t.replyData(buffer.sizeBytes());
  }

  void readdirplus(FuseThread t, FuseRequest in) throws Outcome {
    DirectoryPlusBuffer entries = new DirectoryPlusBuffer(in.data(in.askedBytes()), caches);
    list(in, entries);
    t.replyData(entries.finish(in.node()));
  }

  private void list(FuseRequest in, Directories.Sink sink) throws Outcome {
    vfs.directories()
        .read(
            in.handle(),
            DirectoryOffsets.cursor(in.offset()),
            false,
            (name, inode, type, next, attributes) ->
                sink.onEntry(name, inode, type, DirectoryOffsets.offset(next), attributes));
  }

  void releasedir(FuseThread t, FuseRequest in) throws Outcome {
    vfs.markClosed(inode(in));
    vfs.directories().release(in.handle());
    ok(t);
  }

  void fsyncdir(FuseThread t, FuseRequest in) throws Outcome {
    vfs.fsyncDirectory(inode(in));
    ok(t);
  }

  // ---- replies

  private void made(FuseThread t, Attributes made) {
    found(t, caches.made(t.pid(), t.memory().node(), made));
  }

  private void found(FuseThread t, Answer entry) {
    held.onFound(entry.attributes());
    t.reply().entry(entry);
  }

  private void written(FuseThread t, FuseRequest in) {
    int size = in.askedBytes();
    // Before the answer, or the program's next append would wait for this thread.
    t.endTurn();
    t.reply().size(size);
    vfs.operations().onWritten(size);
  }

  private void ok(FuseThread t) {
    t.reply().ok();
  }

  private long inode(FuseRequest in) {
    return frame.inode(in.node());
  }
}
