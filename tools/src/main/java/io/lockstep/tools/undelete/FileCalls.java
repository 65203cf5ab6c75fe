package io.lockstep.tools.undelete;

import java.nio.ByteBuffer;
import jnr.ffi.annotations.In;

/** Binds the calls of the C library that Java lacks, or has only for names that are text. */
public interface FileCalls {
  int openat(int directory, @In byte[] name, int flags, int mode);

  int close(int fd);

  int statx(int directory, @In byte[] name, int flags, int mask, byte[] status);

  long getdents64(int fd, byte[] entries, long sizeBytes);

  long readlinkat(int directory, @In byte[] name, byte[] target, long sizeBytes);

  int mkdirat(int directory, @In byte[] name, int mode);

  int mknodat(int directory, @In byte[] name, int mode, long device);

  int symlinkat(@In byte[] target, int directory, @In byte[] name);

  int linkat(int directory, @In byte[] name, int newDirectory, @In byte[] newName, int flags);

  int renameat2(int directory, @In byte[] name, int newDirectory, @In byte[] newName, int flags);

  int unlinkat(int directory, @In byte[] name, int flags);

  long lseek(int fd, long offset, int whence);

  long pread(int fd, ByteBuffer bytes, long count, long offset);

  long pwrite(int fd, ByteBuffer bytes, long count, long offset);

  int ftruncate(int fd, long sizeBytes);

  int fsync(int fd);

  int flock(int fd, int operation);

  int chown(String path, int user, int group);

  int chmod(String path, int mode);

  int utimensat(int directory, String path, @In long[] times, int flags);

  long listxattr(String path, byte[] names, long sizeBytes);

  long getxattr(String path, @In byte[] name, byte[] value, long sizeBytes);

  int setxattr(String path, @In byte[] name, @In byte[] value, long sizeBytes, int flags);

  int removexattr(String path, @In byte[] name);

  int geteuid();

  String strerror(int errno);
}
