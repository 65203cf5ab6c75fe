package io.lockstep.system.mounts;

import static io.lockstep.fs.fuse.Posix.C;

import io.lockstep.fs.fuse.Posix;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * Small programs that together make most kinds of system calls in a directory, which has a file
 * "cold". Each ends at its first call that fails. Immutable.
 */
record PosixPrograms(Path directory, Timer timer) {
  private static final int BYTES = 8192;
  private static final byte[] XATTR = Posix.path("user.a");

  /** Runs one system call, and throws {@link Posix.Failed} if its result is negative. */
  interface Timer {
    Void run(String call, Callable<Long> syscall) throws Exception;
  }

  private interface Program {
    void run() throws Exception;
  }

  private interface FileProgram {
    void run(int fd) throws Exception;
  }

  List<Callable<Void>> all() {
    return Stream.<Program>of(
            this::changeNames,
            this::changeAttributes,
            () -> list("."),
            () -> list(".snapshots"),
            () -> call("statvfs", () -> C.statvfs(in("."), struct())),
            () -> withFile("cold", Posix.O_RDONLY, this::read),
            () -> withFile("bytes", Posix.O_RDWR | Posix.O_CREAT, this::changeBytes),
            () -> withFile("unsynced", Posix.O_RDWR | Posix.O_CREAT, this::write),
            () -> withFile("locks", Posix.O_RDWR | Posix.O_CREAT, this::lock))
        .map(PosixPrograms::untilFailure)
        .toList();
  }

  private static Callable<Void> untilFailure(Program program) {
    return () -> {
      try {
        program.run();
      } catch (Posix.Failed e) {
        // A call may fail. It must only return.
      }
      return null;
    };
  }

  private void changeNames() throws Exception {
    call("mkdir", () -> C.mkdir(in("directory"), 0755));
    call("symlink", () -> C.symlink(Posix.path("t".repeat(300)), in("directory/link")));
    call("readlink", () -> C.readlink(in("directory/link"), new byte[BYTES], BYTES));
    call("rename", () -> C.rename(in("directory/link"), in("link")));
    call("link", () -> C.link(in("link"), in("second")));
    call("unlink", () -> C.unlink(in("link")));
    call("rmdir", () -> C.rmdir(in("directory")));
  }

  private void changeAttributes() throws Exception {
    byte[] file = in("attributes");
    call("mknod", () -> C.mknod(file, Posix.S_IFREG | 0644, 0));
    call("setxattr", () -> C.setxattr(file, XATTR, XATTR, 1, 0));
    call("getxattr", () -> C.getxattr(file, XATTR, new byte[BYTES], BYTES));
    call("listxattr", () -> C.listxattr(file, new byte[BYTES], BYTES));
    call("removexattr", () -> C.removexattr(file, XATTR));
    call("chmod", () -> C.chmod(file, 0600));
    call("truncate", () -> C.truncate(file, 1));
    call("stat", () -> C.stat(file, struct()));
  }

  private void list(String name) throws Exception {
    Pointer[] open = new Pointer[1];
    call(
        "opendir",
        () -> {
          open[0] = C.opendir(in(name));
          return open[0] == null ? -1 : 0;
        });
    try {
      call("readdir", () -> C.readdir(open[0]) == null ? -1 : 0);
    } finally {
      C.closedir(open[0]);
    }
  }

  private void read(int fd) throws Exception {
    call("read", () -> C.pread(fd, new byte[BYTES], BYTES, 0));
  }

  private void write(int fd) throws Exception {
    call("write", () -> C.pwrite(fd, new byte[BYTES], BYTES, 0));
    call("futimens", () -> C.futimens(fd, Posix.times(1, 0, 1, 0)));
  }

  private void changeBytes(int fd) throws Exception {
    write(fd);
    call("fsync", () -> C.fsync(fd));
    call("lseek", () -> C.lseek(fd, 0, Posix.SEEK_HOLE));
    call("fallocate", () -> C.fallocate(fd, 0, 0, 2 * BYTES));
    call("ftruncate", () -> C.ftruncate(fd, 1));
  }

  private void lock(int fd) throws Exception {
    call("flock", () -> C.flock(fd, Posix.LOCK_EX_NB));
  }

  private void withFile(String name, int flags, FileProgram program) throws Exception {
    int[] fd = new int[1];
    call(
        "open",
        () -> {
          fd[0] = C.open(in(name), flags, 0644);
          return fd[0];
        });
    try {
      program.run(fd[0]);
    } finally {
      call("close", () -> C.close(fd[0]));
    }
  }

  private void call(String name, Callable<Number> syscall) throws Exception {
    timer.run(name, () -> syscall.call().longValue());
  }

  private byte[] in(String name) {
    return Posix.path(directory + "/" + name);
  }

  private static Pointer struct() {
    return Memory.allocateDirect(Runtime.getSystemRuntime(), BYTES, true);
  }
}
