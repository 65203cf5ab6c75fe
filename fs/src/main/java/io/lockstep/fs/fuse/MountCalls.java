package io.lockstep.fs.fuse;

import io.lockstep.linux.NativeText;
import java.io.IOException;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Pointer;
import jnr.ffi.annotations.In;

/**
 * Binds the functions of the C library that mount, unmount and use /dev/fuse. An address is a
 * {@code long}, and a name comes from {@link NativeText#of}. Public only for jnr-ffi.
 */
public interface MountCalls {
  MountCalls C = LibraryLoader.create(MountCalls.class).failImmediately().load("c");

  int O_RDWR = 2;
  int O_CLOEXEC = 0x80000;

  /** The errno of the calling thread's last call. */
  static int errno() {
    return jnr.ffi.Runtime.getRuntime(C).getLastError();
  }

  /** Returns the result of the calling thread's last call, unless that has failed. */
  static int check(int result, String subject) throws IOException {
    if (result < 0) {
      throw new IOException(subject + ": " + C.strerror(errno()));
    }
    return result;
  }

  String strerror(int errno);

  int getuid();

  int getgid();

  int open(String path, int flags);

  int openat(int directory, @In byte[] path, int flags);

  int close(int fd);

  int dup3(int from, int to, int flags);

  int fcntl(int fd, int command, int argument);

  int ioctl(int fd, long command, @In byte[] argument);

  int pwrite(int fd, @In byte[] bytes, long sizeBytes, long offset);

  int sync_file_range(int fd, long offset, long sizeBytes, int flags);

  int eventfd(int count, int flags);

  int eventfd_write(int fd, long count);

  int unshare(int flags);

  int fchdir(int fd);

  int syscall(long number, Object... arguments);

  long read(int fd, long address, long sizeBytes);

  long write(int fd, @In byte[] bytes, long sizeBytes);

  long writev(int fd, long vectors, int count);

  int mount(@In byte[] source, @In byte[] target, String type, long flags, @In byte[] options);

  int socketpair(int domain, int type, int protocol, int[] ends);

  int poll(int[] watched, long count, int timeoutMs);

  long recvmsg(int fd, Pointer message, int flags);

  int posix_spawn_file_actions_init(Pointer actions);

  int posix_spawn_file_actions_adddup2(Pointer actions, int from, int to);

  int posix_spawn_file_actions_destroy(Pointer actions);

  int posix_spawn(
      int[] pid, String file, Pointer actions, long attributes, Pointer words, Pointer environment);

  int waitpid(int pid, long status, int options);
}
