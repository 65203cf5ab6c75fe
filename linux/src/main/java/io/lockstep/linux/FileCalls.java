package io.lockstep.linux;

import java.nio.ByteBuffer;
import jnr.ffi.Pointer;
import jnr.ffi.annotations.IgnoreError;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;

/**
 * The calls for descriptors, and for a file's bytes and blocks. A storage daemon needs no others
 * while it runs. See {@link LibC}.
 */
public interface FileCalls {
  FileCalls FILES = LibC.bind(FileCalls.class);

  int open(String path, int flags);

  int openat(int directory, @In byte[] name, int flags, int mode);

  int close(int fd);

  long lseek(int fd, long offset, int whence);

  long pread(int fd, ByteBuffer bytes, long sizeBytes, long offset);

  long preadv2(int fd, @In long[] addressAndLength, int count, long offset, int flags);

  long pwrite(int fd, @In ByteBuffer bytes, long sizeBytes, long offset);

  int fallocate(int fd, int mode, long offset, long sizeBytes);

  int ioctl(int fd, long request, byte[] argument);

  int posix_fadvise(int fd, long offset, long sizeBytes, int advice);

  /** With exactly six numbers, jnr-ffi's stub for x86-64 would pass a wrong sixth. */
  long mmap(
      long address, long sizeBytes, int protection, int flags, int fd, long offset, int unused);

  int mincore(long address, long sizeBytes, byte[] pages);

  int munmap(long address, long sizeBytes);

  int syncfs(int fd);

  int statvfs(String path, @Out Pointer fields);

  /** See {@link Statx}. */
  int statx(int directory, @In byte[] name, int flags, int mask, byte[] fields);

  /** Takes a {@code SYS_} number of {@link Constants}. Slow, since it is bound for each call. */
  int syscall(long number, Object... arguments);

  /** See {@link Errno#text}. */
  @IgnoreError
  String strerror(int errno);
}
