package io.lockstep.csi.node;

import static io.lockstep.linux.Constants.AT_EMPTY_PATH;
import static io.lockstep.linux.Constants.AT_FDCWD;
import static io.lockstep.linux.Constants.O_CLOEXEC;
import static io.lockstep.linux.Constants.SYS_MOUNT_SETATTR;
import static io.lockstep.linux.Constants.SYS_MOVE_MOUNT;
import static io.lockstep.linux.Constants.SYS_OPEN_TREE;
import static io.lockstep.linux.FailedCall.check;
import static io.lockstep.linux.FileCalls.FILES;

import java.io.IOException;
import java.nio.file.Path;

/**
 * Makes a bind mount that is read-only from its first moment. mount(8) would set that flag in a
 * second step, which a kill can prevent, and which does not propagate to the kubelet's mount
 * namespace. Needs Linux 5.12. Immutable.
 */
final class BindMount {
  private static final long OPEN_TREE_CLONE = 1;
  private static final long MOVE_MOUNT_F_EMPTY_PATH = 4;
  private static final long MOUNT_ATTR_RDONLY = 1;

  private BindMount() {}

  static void attach(Path source, Path target, boolean readOnly) throws IOException {
    String subject = source + " cannot be bound";
    long flags = OPEN_TREE_CLONE | O_CLOEXEC;
    int tree = check(FILES.syscall(SYS_OPEN_TREE, AT_FDCWD, source.toString(), flags), subject);
    try {
      if (readOnly) {
        long[] attributes = {MOUNT_ATTR_RDONLY, 0, 0, 0};
        long sizeBytes = (long) attributes.length * Long.BYTES;
        check(
            FILES.syscall(SYS_MOUNT_SETATTR, tree, "", AT_EMPTY_PATH, attributes, sizeBytes),
            subject);
      }
      check(
          FILES.syscall(
              SYS_MOVE_MOUNT, tree, "", AT_FDCWD, target.toString(), MOVE_MOUNT_F_EMPTY_PATH),
          target + " cannot be bound");
    } finally {
      FILES.close(tree);
    }
  }
}
