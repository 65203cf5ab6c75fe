package io.lockstep.linux;

import jnr.ffi.annotations.In;

/**
 * The calls with which commands copy trees: names, owners, times and extended attributes. Java
 * lacks them, or has them only for names that are text. See {@link LibC}.
 */
public interface TreeCalls {
  TreeCalls TREES = LibC.bind(TreeCalls.class);

  long readlinkat(int directory, @In byte[] name, byte[] target, long sizeBytes);

  int mkdirat(int directory, @In byte[] name, int mode);

  int symlinkat(@In byte[] target, int directory, @In byte[] name);

  int linkat(int directory, @In byte[] name, int newDirectory, @In byte[] newName, int flags);

  int renameat2(int directory, @In byte[] name, int newDirectory, @In byte[] newName, int flags);

  int unlinkat(int directory, @In byte[] name, int flags);

  int ftruncate(int fd, long sizeBytes);

  int fsync(int fd);

  int flock(int fd, int operation);

  int chown(String path, int user, int group);

  int chmod(String path, int mode);

  int utimensat(int directory, String path, @In long[] times, int flags);

  long listxattr(String path, byte[] names, long sizeBytes);

  long getxattr(String path, @In byte[] name, byte[] value, long sizeBytes);

  long lgetxattr(@In byte[] path, String name, byte[] value, long sizeBytes);

  int setxattr(String path, @In byte[] name, @In byte[] value, long sizeBytes, int flags);

  int removexattr(String path, @In byte[] name);

  int geteuid();
}
