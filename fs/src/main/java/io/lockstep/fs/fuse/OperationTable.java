package io.lockstep.fs.fuse;

import io.lockstep.fs.fuse.Callbacks.With1;
import io.lockstep.fs.fuse.Callbacks.With2;
import io.lockstep.fs.fuse.Callbacks.With3;
import io.lockstep.fs.fuse.Callbacks.With4;
import io.lockstep.fs.fuse.Callbacks.With4Int;
import io.lockstep.fs.fuse.Callbacks.With5Int;
import io.lockstep.fs.fuse.Callbacks.With5IntFourth;
import io.lockstep.fs.fuse.Callbacks.With6Int;
import io.lockstep.fs.vfs.OperationLog.Kind;
import java.util.ArrayList;
import java.util.List;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * libfuse's {@code struct fuse_lowlevel_ops}: one function pointer for each operation, in the order
 * of {@code fuse_lowlevel.h} of 2.9. If an operation is missing, libfuse answers ENOSYS, and the
 * kernel does without it. Immutable.
 */
final class OperationTable {
  private static final int SLOTS = 41;

  /** Keeps the callbacks reachable. Otherwise their native functions would be freed. */
  private final List<Object> closures = new ArrayList<>();

  private final RequestFrame frame;
  private final Runtime runtime = Runtime.getSystemRuntime();
  private final Pointer memory =
      runtime.getMemoryManager().allocateDirect(SLOTS * Long.BYTES, true);

  /** Fills the table. {@code onInit} runs at the first request of the kernel. */
  OperationTable(FuseOperations to, Runnable onInit) {
    this.frame = to.frame;
    slot(0, With2.class, (userData, connection) -> onInit.run());
    slot(1, With1.class, userData -> {});
    slot(2, Kind.LOOKUP, to::lookup);
    slot(3, With3.class, to::forget);
    slot(4, Kind.GETATTR, to::getattr);
    slot(5, With5IntFourth.class, to.changes::setattr);
    slot(6, Kind.READLINK, to::readlink);
    slot(7, Kind.MKNOD, to::mknod);
    slot(8, Kind.MKDIR, to::mkdir);
    slot(9, Kind.UNLINK, to::unlink);
    slot(10, Kind.RMDIR, to::rmdir);
    slot(11, Kind.SYMLINK, to::symlink);
    slot(12, Kind.RENAME, to::rename);
    slot(13, With4.class, to::link);
    slot(14, Kind.OPEN, to::open);
    slot(15, Kind.READ, to::read);
    slot(16, Kind.WRITE, to::write);
    slot(17, Kind.FLUSH, to::flush);
    slot(18, Kind.RELEASE, to::release);
    slot(19, Kind.FSYNC, to::fsync);
    slot(20, Kind.OPENDIR, to::opendir);
    slot(21, Kind.READDIR, to::readdir);
    slot(22, Kind.RELEASEDIR, to::releasedir);
    slot(23, Kind.FSYNCDIR, to::fsyncdir);
    slot(24, Kind.STATFS, to::statfs);
    slot(25, With6Int.class, to.xattrs::setxattr);
    slot(26, Kind.GETXATTR, to.xattrs::getxattr);
    slot(27, Kind.LISTXATTR, to.xattrs::listxattr);
    slot(28, Kind.REMOVEXATTR, to.xattrs::removexattr);
    slot(29, Kind.ACCESS, to::access);
    slot(30, With5IntFourth.class, to::create);
    slot(31, With4.class, to.locks::getlk);
    slot(32, With5Int.class, to.locks::setlk);
    slot(39, With4Int.class, to.locks::flock);
    slot(40, Kind.FALLOCATE, to::fallocate);
  }

  /** For an operation that reads its request itself, and ignores libfuse's other arguments. */
  private void slot(int index, Kind kind, RequestFrame.Operation operation) {
    RequestFrame.Body body = t -> operation.run(t, t.memory());
    slot(
        index,
        With1.class,
        request -> frame.serve(kind, request, FuseThread.current().memory().node(), body));
  }

  private <T> void slot(int index, Class<T> shape, T callback) {
    closures.add(callback);
    memory.putPointer(
        (long) index * Long.BYTES, runtime.getClosureManager().getClosurePointer(shape, callback));
  }

  Pointer memory() {
    return memory;
  }

  int sizeBytes() {
    return SLOTS * Long.BYTES;
  }
}
