package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.posix.Rights;
import org.jspecify.annotations.Nullable;

/**
 * Withdraws a right below {@code .snapshots} once the live inode no longer grants it, as after
 * {@code chmod 700}. The kernel has checked only the permissions of the snapshot, which {@code
 * stat} shows and {@code undelete} copies. It keeps no names there, so each path comes this way.
 * Immutable.
 */
final class SnapshotGuard {
  static final int READ = 4;
  static final int EXECUTE = 1;

  private final Vfs vfs;

  SnapshotGuard(Vfs vfs) {
    this.vfs = vfs;
  }

  /**
   * @param wanted {@link #READ}, or {@link #EXECUTE}, which for a directory means to search it
   */
  void check(FuseRequest in, long inode, int wanted) throws Outcome {
    if (!vfs.options().hasLiveRights(inode)) {
      return;
    }
    CallerRights rights = in.rights();
    Attributes live = Rights.isRoot(rights.caller()) ? null : live(inode);
    if (live == null
        || rights.caller().getUid() == live.getUid()
        || Rights.mayAccess(rights.caller(), live, wanted)
        || rights.mayReadAll(Rights.ownerOf(live))) {
      return;
    }
    // The kernel also knows callers that /proc does not show, so its verdict on equal rights holds.
    Attributes old = vfs.attributes(inode);
    if (old.getMode() != live.getMode()
        || !Rights.ownerOf(old).equals(Rights.ownerOf(live))
        || !old.getAccessAcl().equals(live.getAccessAcl())) {
      throw new Outcome(ErrorCode.ACCESS_DENIED, "the live inode no longer grants this");
    }
  }

  /** Null if it was deleted. */
  private @Nullable Attributes live(long inode) throws Outcome {
    try {
      return vfs.attributes(SnapshotTree.plain(inode));
    } catch (Outcome e) {
      if (e.code() == ErrorCode.NOT_FOUND || e.code() == ErrorCode.STALE_HANDLE) {
        return null;
      }
      throw e;
    }
  }
}
