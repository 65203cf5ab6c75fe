package io.lockstep.wire.posix;

import com.google.protobuf.ByteString;
import io.lockstep.wire.message.AttributesOrBuilder;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Owner;

/**
 * Checks what a caller may do. uid 0 stands for the capabilities CAP_CHOWN, CAP_FOWNER, CAP_FSETID,
 * CAP_MKNOD and CAP_SYS_ADMIN. Usually the kernel has decided already, and the caller names the
 * owner for which that decision holds. Immutable.
 */
public final class Rights {
  /** A caller who owns nothing and is in no group. */
  public static final Caller NOBODY = Caller.newBuilder().setUid(-1).setGid(-1).build();

  private static final int WRITE = 2;

  private Rights() {}

  public static boolean isRoot(Caller caller) {
    return caller.getUid() == 0;
  }

  public static boolean isOwner(Caller caller, AttributesOrBuilder inode) {
    if (caller.hasAllowedFor()) {
      return matches(caller.getAllowedFor(), inode);
    }
    return isRoot(caller) || caller.getUid() == inode.getUid();
  }

  public static Owner ownerOf(AttributesOrBuilder inode) {
    return Owner.newBuilder().setUid(inode.getUid()).setGid(inode.getGid()).build();
  }

  public static boolean matches(Owner owner, AttributesOrBuilder inode) {
    return owner.getUid() == inode.getUid()
        && owner.getGid() == inode.getGid()
        && (!owner.hasMode() || owner.getMode() == inode.getMode());
  }

  public static boolean isInGroup(Caller caller, int gid) {
    return caller.getGid() == gid || caller.getGroupsList().contains(gid);
  }

  /**
   * The most that an access list lets the owning group do, whatever its mask: all without a list,
   * and nothing with an invalid one.
   */
  public static int ofOwningGroup(ByteString acl) {
    if (acl.isEmpty()) {
      return 7;
    }
    return Acl.check(acl).isOk() ? new Acl(acl).owningGroupRights() : 0;
  }

  static boolean mayWrite(Caller caller, AttributesOrBuilder inode) {
    return mayAccess(caller, inode, WRITE);
  }

  /**
   * Like access(2).
   *
   * @param wanted 4 to read, 2 to write, 1 to execute or search
   */
  public static boolean mayAccess(Caller caller, AttributesOrBuilder inode, int wanted) {
    int mode = inode.getMode();
    int granted;
    if (isRoot(caller)) {
      // Everything, but executing needs one execute bit somewhere.
      granted = (mode & 0111) != 0 ? 7 : 6;
    } else if (caller.getUid() == inode.getUid()) {
      granted = mode >> 6;
    } else if (!inode.getAccessAcl().isEmpty() && (mode & 070) != 0) {
      // Linux ignores a list whose mask is empty.
      return new Acl(inode.getAccessAcl())
          .grants(caller.getUid(), gid -> isInGroup(caller, gid), inode.getGid(), wanted);
    } else {
      granted = isInGroup(caller, inode.getGid()) ? mode >> 3 : mode;
    }
    return (wanted & ~granted & 7) == 0;
  }
}
