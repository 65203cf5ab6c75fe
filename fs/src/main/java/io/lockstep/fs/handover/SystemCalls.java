package io.lockstep.fs.handover;

import jnr.ffi.LibraryLoader;

/**
 * Binds the functions of the C library that a handover needs and Java does not offer. An address is
 * a {@code long}.
 */
public interface SystemCalls {
  SystemCalls C = LibraryLoader.create(SystemCalls.class).failImmediately().load("c");

  /** The errno of the calling thread's last call. */
  static int errno() {
    return jnr.ffi.Runtime.getRuntime(C).getLastError();
  }

  int memfd_create(String name, int flags);

  int madvise(long address, long sizeBytes, int advice);

  int fcntl(int fd, int command, int argument);

  int waitpid(int pid, long status, int options);

  int posix_spawnp(
      int[] pid, String file, long actions, long attributes, String[] words, String[] environment);
}
