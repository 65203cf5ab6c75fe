package io.lockstep.wire.posix;

import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.Caller;

/**
 * Checks what a caller may do. uid 0 stands for the capabilities CAP_CHOWN, CAP_FOWNER, CAP_FSETID,
 * CAP_MKNOD and CAP_SYS_ADMIN. For other users with capabilities, a mount names a caller with the
 * same rights. Immutable.
 */
public final class Rights {
  private static final int OWNER_WRITE = 0200;
  private static final int GROUP_WRITE = 020;
  private static final int OTHERS_WRITE = 02;

  private Rights() {}

  public static boolean isRoot(Caller caller) {
    return caller.getUid() == 0;
  }

  public static boolean isOwner(Caller caller, AttributesOrBuilder inode) {
    return isRoot(caller) || caller.getUid() == inode.getUid();
  }

  static boolean isInGroup(Caller caller, int gid) {
    return caller.getGid() == gid || caller.getGroupsList().contains(gid);
  }

  static boolean mayWrite(Caller caller, AttributesOrBuilder inode) {
    if (isRoot(caller)) {
      return true;
    }
    int needed = OTHERS_WRITE;
    if (caller.getUid() == inode.getUid()) {
      needed = OWNER_WRITE;
    } else if (isInGroup(caller, inode.getGid())) {
      needed = GROUP_WRITE;
    }
    return (inode.getMode() & needed) != 0;
  }
}
