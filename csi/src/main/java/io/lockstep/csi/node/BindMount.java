package io.lockstep.csi.node;

import java.io.IOException;
import java.nio.file.Path;
import jnr.constants.platform.Errno;
import jnr.ffi.LibraryLoader;

/**
 * Makes a bind mount that is read-only from its first moment. mount(8) would set that flag in a
 * second step, which a kill can prevent, and which does not propagate to the kubelet's mount
 * namespace. Needs Linux 5.12. Immutable.
 */
final class BindMount {
  // The same on x86-64 and aarch64.
  private static final long OPEN_TREE = 428;
  private static final long MOVE_MOUNT = 429;
  private static final long MOUNT_SETATTR = 442;

  private static final long AT_FDCWD = -100;
  private static final long AT_EMPTY_PATH = 0x1000;
  private static final long OPEN_TREE_CLONE = 1;
  private static final long OPEN_TREE_CLOEXEC = 0x80000;
  private static final long MOVE_MOUNT_F_EMPTY_PATH = 4;
  private static final long MOUNT_ATTR_RDONLY = 1;

  /** glibc has functions for these calls only from 2.36 on. */
  public interface Kernel {
    long syscall(long openTree, long directory, String path, long flags);

    long syscall(
        long mountSetattr, long tree, String path, long flags, long[] attributes, long size);

    long syscall(long moveMount, long tree, String path, long directory, String target, long flags);

    int close(int descriptor);
  }

  private static final Kernel KERNEL = LibraryLoader.create(Kernel.class).load("libc.so.6");

  private BindMount() {}

  static void attach(Path source, Path target, boolean readOnly) throws IOException {
    long tree =
        checked(
            source,
            KERNEL.syscall(
                OPEN_TREE, AT_FDCWD, source.toString(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
    try {
      if (readOnly) {
        long[] attributes = {MOUNT_ATTR_RDONLY, 0, 0, 0};
        checked(
            source,
            KERNEL.syscall(
                MOUNT_SETATTR,
                tree,
                "",
                AT_EMPTY_PATH,
                attributes,
                (long) attributes.length * Long.BYTES));
      }
      checked(
          target,
          KERNEL.syscall(
              MOVE_MOUNT, tree, "", AT_FDCWD, target.toString(), MOVE_MOUNT_F_EMPTY_PATH));
    } finally {
      KERNEL.close((int) tree);
    }
  }

  private static long checked(Path path, long result) throws IOException {
    if (result < 0) {
      int errno = jnr.ffi.Runtime.getRuntime(KERNEL).getLastError();
      throw new IOException(path + " cannot be bound: " + Errno.valueOf(errno).description());
    }
    return result;
  }
}
