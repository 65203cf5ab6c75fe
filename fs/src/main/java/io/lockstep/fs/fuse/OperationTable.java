package io.lockstep.fs.fuse;

import io.lockstep.fs.calls.OperationLog.Kind;
import io.lockstep.fs.fuse.RequestFrame.Operation;

/**
 * Finds the operation for each request of the kernel.
 *
 * <p>To add one: its number and fields in {@link KernelRequest}, a line here, and a method that
 * decodes, calls the vfs once, and replies. Immutable.
 */
final class OperationTable {
  private record Row(Kind kind, Operation operation) {}

  private final FuseOperations to;
  private final Row[] rows = new Row[KernelRequest.STATX + 1];

  OperationTable(FuseOperations to) {
    this.to = to;
    add(KernelRequest.LOOKUP, Kind.LOOKUP, to::lookup);
    add(KernelRequest.GETATTR, Kind.GETATTR, to::getattr);
    add(KernelRequest.SETATTR, Kind.SETATTR, to.changes::setattr);
    add(KernelRequest.READLINK, Kind.READLINK, to::readlink);
    add(KernelRequest.SYMLINK, Kind.SYMLINK, to::symlink);
    add(KernelRequest.MKNOD, Kind.MKNOD, to::mknod);
    add(KernelRequest.MKDIR, Kind.MKDIR, to::mkdir);
    add(KernelRequest.UNLINK, Kind.UNLINK, to::unlink);
    add(KernelRequest.RMDIR, Kind.RMDIR, to::rmdir);
    add(KernelRequest.RENAME, Kind.RENAME, to::rename);
    add(KernelRequest.RENAME2, Kind.RENAME, to::rename);
    add(KernelRequest.LINK, Kind.LINK, to::link);
    add(KernelRequest.OPEN, Kind.OPEN, to::open);
    add(KernelRequest.READ, Kind.READ, to::read);
    add(KernelRequest.WRITE, Kind.WRITE, to::write);
    add(KernelRequest.STATFS, Kind.STATFS, to::statfs);
    add(KernelRequest.RELEASE, Kind.RELEASE, to::release);
    add(KernelRequest.FSYNC, Kind.FSYNC, to::fsync);
    add(KernelRequest.SETXATTR, Kind.SETXATTR, to.xattrs::setxattr);
    add(KernelRequest.GETXATTR, Kind.GETXATTR, to.xattrs::getxattr);
    add(KernelRequest.LISTXATTR, Kind.LISTXATTR, to.xattrs::listxattr);
    add(KernelRequest.REMOVEXATTR, Kind.REMOVEXATTR, to.xattrs::removexattr);
    add(KernelRequest.FLUSH, Kind.FLUSH, to::flush);
    add(KernelRequest.OPENDIR, Kind.OPENDIR, to::opendir);
    add(KernelRequest.READDIR, Kind.READDIR, to::readdir);
    add(KernelRequest.READDIRPLUS, Kind.READDIR, to::readdirplus);
    add(KernelRequest.RELEASEDIR, Kind.RELEASEDIR, to::releasedir);
    add(KernelRequest.FSYNCDIR, Kind.FSYNCDIR, to::fsyncdir);
    add(KernelRequest.GETLK, Kind.GETLK, to.locks::getlk);
    add(KernelRequest.ACCESS, Kind.ACCESS, to::access);
    add(KernelRequest.CREATE, Kind.CREATE, to::create);
    add(KernelRequest.TMPFILE, Kind.CREATE, to::create);
    add(KernelRequest.FALLOCATE, Kind.FALLOCATE, to::fallocate);
    add(KernelRequest.LSEEK, Kind.LSEEK, to::lseek);
    add(KernelRequest.SYNCFS, Kind.FSYNCDIR, to::syncfs);
    add(KernelRequest.STATX, Kind.GETATTR, to::statx);
  }

  private void add(int opcode, Kind kind, Operation operation) {
    rows[opcode] = new Row(kind, operation);
  }

  /** Serves the request on the thread that received it. Returns false if it has no operation. */
  boolean tryServe(KernelRequest request) {
    int opcode = request.opcode();
    if (opcode < rows.length && rows[opcode] != null) {
      to.frame.serve(rows[opcode].kind, rows[opcode].operation);
    } else if (opcode == KernelRequest.SETLK || opcode == KernelRequest.SETLKW) {
      to.frame.serve(request.isFlock() ? Kind.FLOCK : Kind.SETLK, to.locks::setlk);
    } else if (request.getsFlags()) {
      to.frame.serve(Kind.GETXATTR, (t, in) -> t.replyData(to.flags.get(in)));
    } else if (request.setsFlags()) {
      to.frame.serve(Kind.SETXATTR, (t, in) -> t.replyData(to.flags.set(in)));
    } else {
      return false;
    }
    return true;
  }
}
