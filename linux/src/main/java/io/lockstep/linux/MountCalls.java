package io.lockstep.linux;

import jnr.ffi.Pointer;
import jnr.ffi.annotations.In;

/** The calls that mount, serve /dev/fuse, and hand a mount over. See {@link LibC}. */
public interface MountCalls {
  MountCalls MOUNTS = LibC.bind(MountCalls.class);

  int mount(@In byte[] source, @In byte[] target, String type, long flags, @In byte[] options);

  long read(int fd, long address, long sizeBytes);

  long write(int fd, long address, long sizeBytes);

  long write(int fd, @In byte[] bytes, long sizeBytes);

  long writev(int fd, long vectors, int count);

  /** Each {@code struct pollfd} is two numbers: descriptor 4 | events 2 | returned events 2. */
  int poll(int[] watched, long count, int timeoutMs);

  int dup3(int from, int to, int flags);

  int fcntl(int fd, int command, int argument);

  int sync_file_range(int fd, long offset, long sizeBytes, int flags);

  int eventfd(int count, int flags);

  int eventfd_write(int fd, long count);

  int memfd_create(String name, int flags);

  int madvise(long address, long sizeBytes, int advice);

  int socketpair(int domain, int type, int protocol, int[] ends);

  long recvmsg(int fd, Pointer message, int flags);
}
