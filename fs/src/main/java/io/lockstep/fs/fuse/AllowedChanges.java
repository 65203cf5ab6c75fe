package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.CallerRights.Change;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Owner;
import io.lockstep.wire.posix.Rights;
import java.util.function.Predicate;

/**
 * Executes changes that only an owner, or a user with capabilities, may make. The kernel has
 * allowed each, but for the owner that it knows, which another mount may have changed.
 *
 * <p>So a change is made on the condition that the inode still has that owner. If it has another,
 * or the mount cannot tell which one the kernel knows, the thread's own rights decide. Immutable.
 */
final class AllowedChanges {
  /** Makes the change in the name of a caller. */
  interface Action {
    void run(Caller caller) throws Outcome;
  }

  private final Vfs vfs;
  private final KernelCaches caches;

  AllowedChanges(Vfs vfs, KernelCaches caches) {
    this.vfs = vfs;
    this.caches = caches;
  }

  /**
   * @param keepsSetgid whether setgid may stay on an inode of this owner
   */
  void run(FuseRequest request, Change change, Predicate<Owner> keepsSetgid, Action action)
      throws Outcome {
    Owner checked = caches.owners().checkedAgainst(request.pid(), request.node());
    if (checked != null && tryFor(checked, keepsSetgid.test(checked), action)) {
      return;
    }
    CallerRights rights = request.rights();
    if (rights.isKnown() && tryByOwnRights(request, rights, change, action)) {
      return;
    }
    if (checked != null && rights.isKnown()) {
      throw new Outcome(ErrorCode.NOT_PERMITTED, "another mount has changed the owner");
    }
    caches.owners().beforeRetry(request.pid(), request.node());
    throw new Outcome(ErrorCode.STALE_HANDLE, "the kernel may know an earlier owner");
  }

  /** Makes the change if the inode has this owner. */
  static boolean tryFor(Owner owner, boolean keepsSetgid, Action action) throws Outcome {
    Caller acting = keepsSetgid ? CallerRights.ROOT : Rights.NOBODY;
    return tryAs(acting.toBuilder().setAllowedFor(owner).build(), action);
  }

  private boolean tryByOwnRights(
      FuseRequest request, CallerRights rights, Change change, Action action) throws Outcome {
    if (rights.mayChangeAll(change) && rights.hasEverywhere(CallerRights.CAP_FSETID)) {
      return tryAs(CallerRights.ROOT, action);
    }
    Owner owner = Rights.ownerOf(vfs.attributes(caches.inode(request.node())));
    if (rights.mayChange(owner, change)) {
      return tryFor(owner, rights.keepsSetgid(owner), action);
    }
    // The master takes user 0 for one with all capabilities.
    boolean overrated = Rights.isRoot(rights.caller()) && owner.getUid() != 0;
    return tryAs(
        overrated
            ? rights.caller().toBuilder().setUid(Rights.NOBODY.getUid()).build()
            : rights.caller(),
        action);
  }

  /** False if the caller lacks the right. */
  static boolean tryAs(Caller caller, Action action) throws Outcome {
    try {
      action.run(caller);
      return true;
    } catch (Outcome e) {
      if (e.code() != ErrorCode.NOT_PERMITTED && e.code() != ErrorCode.ACCESS_DENIED) {
        throw e;
      }
      return false;
    }
  }
}
