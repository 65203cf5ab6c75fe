package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.locks.LockOperation;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.Timestamp;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Small programs that together make all system calls on a simulated mount, as the kernel would pass
 * them on. A call may fail, which ends its program, but it must return within 35 s. Confined to the
 * simulation and its fibers.
 */
final class SystemCallPrograms {
  static final long CALL_MAX_NS = TimeUnit.SECONDS.toNanos(35);

  static final int SEGMENT_BYTES = 64 << 10;

  /** A file on which another mount holds a lock. */
  static final String LOCKED = "locked";

  private static final Caller ROOT = Caller.getDefaultInstance();
  private static final ByteString XATTR = ByteString.copyFromUtf8("user.a");
  private static final OpenMode TRUNCATE = new OpenMode(true, true, false, true, false);
  private static final int BYTES = 8192;

  /** A program, or one of its calls. */
  interface Task {
    void run() throws Outcome;
  }

  private interface Query<T> {
    T get() throws Outcome;
  }

  /** What a program does with an open file. */
  interface FileTask {
    void run(long inode, long handle) throws Outcome;
  }

  private final MountNode mount;
  private final Vfs vfs;
  private final Files files;
  private final long root;
  private final List<ErrorCode> failures = new ArrayList<>();
  private int running;
  private int names;

  SystemCallPrograms(MountNode mount) {
    this.mount = mount;
    this.vfs = mount.vfs();
    this.files = vfs.files();
    this.root = vfs.options().root();
  }

  void start(Task program) {
    running++;
    mount
        .fibers()
        .start(
            mount.host(),
            "program",
            () -> {
              try {
                program.run();
              } catch (Outcome e) {
                failures.add(e.code());
              }
              running--;
            });
  }

  boolean haveEnded() {
    return running == 0;
  }

  List<ErrorCode> failures() {
    return failures;
  }

  /** Starts all programs at once. */
  void startAll() {
    start(this::changeNames);
    start(this::changeAttributes);
    start(() -> list(root));
    start(() -> list(lookup(".snapshots")));
    start(() -> run(Kind.STATFS, vfs::statFilesystem));
    start(() -> withFile(newName(), this::changeBytes));
    start(() -> withFile(newName(), this::changeSegments));
    start(() -> withFile(newName(), this::write));
    start(() -> withFile(newName(), this::lockAndUnlock));
    start(() -> withFile(newName(), (inode, handle) -> lock(inode, handle, true)));
    start(() -> withFile(LOCKED, this::waitForALockUntilASignal));
    start(this::openAndTruncate);
  }

  // ---- the programs

  private void changeNames() throws Outcome {
    ByteString directory = name(newName());
    ByteString link = name(newName());
    // A mount knows a short target without asking.
    ByteString target = name("t".repeat(300));
    long inode = get(Kind.MKDIR, () -> vfs.makeDirectory(ROOT, root, directory, 0755)).getInode();
    long symlink = get(Kind.SYMLINK, () -> vfs.symlink(ROOT, inode, link, target)).getInode();
    run(Kind.READLINK, () -> vfs.readLink(symlink));
    run(Kind.RENAME, () -> vfs.rename(ROOT, inode, link, root, link));
    run(Kind.LINK, () -> vfs.link(ROOT, symlink, root, name(newName())));
    run(Kind.UNLINK, () -> vfs.unlink(ROOT, root, link));
    run(Kind.RMDIR, () -> vfs.removeDirectory(ROOT, root, directory));
  }

  void makeManyFiles() throws Outcome {
    long directory =
        get(Kind.MKDIR, () -> vfs.makeDirectory(ROOT, root, name(newName()), 0755)).getInode();
    for (int i = 0; i < 20; i++) {
      Files.Created made =
          get(
              Kind.CREATE,
              () -> files.create(ROOT, directory, name(newName()), 0644, OpenMode.READ_WRITE));
      write(made.attributes().getInode(), made.handle());
      close(made.attributes().getInode(), made.handle());
    }
    run(Kind.FSYNCDIR, () -> vfs.fsyncDirectory(directory));
  }

  void makeTree() throws Outcome {
    long top = vfs.makeDirectory(ROOT, root, name("tree"), 0755).getInode();
    for (int i = 0; i < 3; i++) {
      long directory = vfs.makeDirectory(ROOT, top, name(newName()), 0755).getInode();
      for (int file = 0; file < 3; file++) {
        long handle =
            files.create(ROOT, directory, name(newName()), 0644, OpenMode.READ_WRITE).handle();
        write(0, handle);
        files.release(handle);
      }
    }
  }

  void readTree() throws Outcome {
    readBelow(lookup("tree"));
  }

  private void readBelow(long directory) throws Outcome {
    List<ByteString> entries = new ArrayList<>();
    long listing = vfs.directories().open(directory);
    run(
        Kind.READDIR,
        () ->
            vfs.directories()
                .read(listing, 2, false, (name, inode, type, next, more) -> entries.add(name)));
    vfs.directories().release(listing);
    for (ByteString entry : entries) {
      Attributes found = get(Kind.LOOKUP, () -> vfs.lookup(directory, entry));
      if (found.getType() == FileType.DIRECTORY) {
        readBelow(found.getInode());
      } else {
        long handle = get(Kind.OPEN, () -> files.open(ROOT, found.getInode(), OpenMode.READ));
        read(found.getInode(), handle);
        close(found.getInode(), handle);
      }
    }
  }

  void markRead() throws Outcome {
    long inode = lookup(LOCKED);
    run(Kind.READ, () -> vfs.markRead(inode));
  }

  private void changeAttributes() throws Outcome {
    long inode = lookup(LOCKED);
    run(Kind.SETXATTR, () -> vfs.setXattr(ROOT, inode, XATTR, XATTR, false, false));
    run(Kind.GETXATTR, () -> vfs.getXattr(inode, XATTR));
    run(Kind.LISTXATTR, () -> vfs.listXattr(ROOT, inode));
    run(Kind.REMOVEXATTR, () -> vfs.removeXattr(ROOT, inode, XATTR));
    run(Kind.SETATTR, () -> vfs.setAttributes(ROOT, inode, new AttributeChange().mode(0600)));
    run(Kind.SETATTR, () -> vfs.setAttributes(ROOT, inode, new AttributeChange().mtimeNow()));
    run(Kind.GETATTR, () -> vfs.attributes(inode));
  }

  private void list(long directory) throws Outcome {
    long handle = get(Kind.OPENDIR, () -> vfs.directories().open(directory));
    run(
        Kind.READDIR,
        () -> vfs.directories().read(handle, 0, true, (name, inode, type, next, more) -> true));
    run(Kind.RELEASEDIR, () -> vfs.directories().release(handle));
  }

  private void changeBytes(long inode, long handle) throws Outcome {
    write(inode, handle);
    run(Kind.FSYNC, () -> files.fsync(handle, true));
    read(inode, handle);
    run(Kind.LSEEK, () -> files.seek(handle, 0, true));
    run(Kind.FALLOCATE, () -> files.allocate(handle, 0, BYTES, true, true, false));
    run(Kind.WRITE, () -> files.write(handle, Files.APPEND, ByteBuffer.allocate(1), true));
    run(Kind.SETATTR, () -> vfs.setAttributes(ROOT, inode, handle, new AttributeChange().size(1)));
  }

  private void changeSegments(long inode, long handle) throws Outcome {
    run(Kind.WRITE, () -> files.write(handle, SEGMENT_BYTES - 1, ByteBuffer.allocate(2), false));
    run(Kind.READ, () -> files.read(handle, SEGMENT_BYTES - 1, ByteBuffer.allocate(2)));
    changeBytes(inode, handle);
  }

  private void openAndTruncate() throws Outcome {
    long inode = lookup(LOCKED);
    close(inode, get(Kind.OPEN, () -> files.open(ROOT, inode, TRUNCATE)));
  }

  private void lockAndUnlock(long inode, long handle) throws Outcome {
    lock(inode, handle, false);
    CompletableFuture<ErrorCode> tested = new CompletableFuture<>();
    LockSpec all = all(inode, handle, false);
    vfs.locks().test(all, LockAction.LOCK_WRITE, (code, found) -> tested.complete(code));
    await("F_GETLK", tested);
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    vfs.locks().set(handle, all, LockAction.UNLOCK, false, done::complete);
    await("F_UNLCK", done);
  }

  /** Such a wait has no deadline until a signal comes. Not even SIGKILL ends it without answer. */
  private void waitForALockUntilASignal(long inode, long handle) throws Outcome {
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    LockSpec all = all(inode, handle, false);
    LockOperation waiting =
        vfs.locks().set(handle, all, LockAction.LOCK_WRITE, true, done::complete);
    mount.fibers().await(done, TimeUnit.MILLISECONDS.toNanos(100));
    vfs.locks().interrupt(waiting);
    await("F_SETLKW after a signal", done);
  }

  // ---- their parts

  void fill(long handle, int count) throws Outcome {
    run(Kind.WRITE, () -> files.write(handle, 0, ByteBuffer.allocate(count), false));
  }

  void write(long inode, long handle) throws Outcome {
    run(Kind.WRITE, () -> files.write(handle, 0, ByteBuffer.allocate(BYTES), false));
  }

  void setTimes(long inode, long handle) throws Outcome {
    AttributeChange times = new AttributeChange().mtime(Timestamp.getDefaultInstance());
    run(Kind.SETATTR, () -> vfs.setAttributes(ROOT, inode, handle, times));
  }

  void read(long inode, long handle) throws Outcome {
    run(Kind.READ, () -> files.read(handle, 0, ByteBuffer.allocate(BYTES)));
  }

  void lock(long inode, long handle, boolean flock) throws Outcome {
    CompletableFuture<ErrorCode> done = new CompletableFuture<>();
    LockSpec all = all(inode, handle, flock);
    vfs.locks().set(handle, all, LockAction.LOCK_WRITE, false, done::complete);
    await("F_SETLK", done);
  }

  void stat(String name) throws Outcome {
    long inode = lookup(name);
    run(Kind.GETATTR, () -> vfs.attributes(inode));
  }

  /** Opens the file, which is created if need be, and closes it after the task. */
  void withFile(String name, FileTask task) throws Outcome {
    keepOpen(
        name,
        (inode, handle) -> {
          try {
            task.run(inode, handle);
          } finally {
            close(inode, handle);
          }
        });
  }

  void keepOpen(String name, FileTask task) throws Outcome {
    Files.Created file =
        get(Kind.CREATE, () -> files.create(ROOT, root, name(name), 0644, OpenMode.READ_WRITE));
    task.run(file.attributes().getInode(), file.handle());
  }

  private void close(long inode, long handle) throws Outcome {
    try {
      run(Kind.FLUSH, () -> flush(inode, handle));
    } finally {
      run(
          Kind.RELEASE,
          () -> {
            vfs.locks().close(handle);
            files.release(handle);
          });
    }
  }

  private void flush(long inode, long handle) throws Outcome {
    try {
      files.flush(handle);
    } finally {
      vfs.locks().drop(inode, handle);
      vfs.locks().descriptorClosed(handle);
    }
  }

  private long lookup(String name) throws Outcome {
    return get(Kind.LOOKUP, () -> vfs.lookup(root, name(name))).getInode();
  }

  /** Each open file is an owner of its own. */
  private static LockSpec all(long inode, long handle, boolean flock) {
    return new LockSpec(inode, flock, handle, 0, Long.MAX_VALUE, 1);
  }

  private String newName() {
    return mount.host().name() + "-" + ++names;
  }

  private static ByteString name(String text) {
    return ByteString.copyFromUtf8(text);
  }

  // ---- the clock

  private void await(String call, CompletableFuture<ErrorCode> done) throws Outcome {
    assertThat(mount.fibers().await(done, CALL_MAX_NS)).as("%s returns in time", call).isTrue();
    if (!done.join().isOk() && done.join() != ErrorCode.INTERRUPTED) {
      throw new Outcome(done.join(), call);
    }
  }

  private void run(Kind kind, Task call) throws Outcome {
    get(
        kind,
        () -> {
          call.run();
          return kind;
        });
  }

  private <T> T get(Kind kind, Query<T> call) throws Outcome {
    OperationLog.Slot slot = vfs.operations().enlist();
    long startNs = vfs.clock().nowNs();
    slot.begin(kind, 0, 1, startNs);
    try {
      return call.get();
    } finally {
      vfs.operations().retire(slot);
      assertThat(vfs.clock().nowNs() - startNs).as("%s, in ns", kind).isLessThan(CALL_MAX_NS);
    }
  }
}
