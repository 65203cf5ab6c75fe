package io.lockstep.fs.fuse;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.fuse.CallerRights.Change;
import io.lockstep.fs.kernel.KernelCaches;
import io.lockstep.fs.kernel.KernelCaches.Answer;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Owner;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;

/**
 * Serves SETATTR: chmod, chown, utimens and truncate, and what they do to setuid and setgid.
 * Immutable.
 */
final class AttributeOperations {
  private static final int OWNER_OR_MODE =
      LinuxFlags.SET_MODE | LinuxFlags.SET_UID | LinuxFlags.SET_GID;

  private final RequestFrame frame;
  private final Vfs vfs;
  private final KernelCaches caches;
  private final Journal journal;
  private final AllowedChanges allowed;

  AttributeOperations(RequestFrame frame, Vfs vfs, KernelCaches caches, Journal journal) {
    this.frame = frame;
    this.vfs = vfs;
    this.caches = caches;
    this.journal = journal;
    this.allowed = new AllowedChanges(vfs, caches);
  }

  void setattr(FuseThread t, FuseRequest in) throws Outcome {
    int set = in.setBits();
    AttributeChange change = in.change();
    long handle = in.truncatingHandle();
    if (set == 0) {
      setNothing(t);
    } else if (change.newSize() != null && (set & OWNER_OR_MODE) == 0) {
      truncate(t, handle, change);
    } else {
      Change kind = LinuxFlags.change(set);
      // The kernel has taken setgid out of a new mode, if it had to.
      boolean keepsSetgid =
          kind != Change.OWNER
              || (set & LinuxFlags.SET_MODE) != 0
              || (in.lostBits(vfs.attributes(frame.inode(in.node()))) & Inodes.SETGID) == 0;
      allowed.run(in, kind, _ -> keepsSetgid, caller -> reply(t, set(t, caller, handle, change)));
    }
  }

  private void truncate(FuseThread t, long handle, AttributeChange change) throws Outcome {
    FuseRequest request = t.memory();
    long inode = frame.inode(request.node());
    boolean kills = request.setattrKillsPrivileges();
    if (kills) {
      vfs.privileges().drop(inode, request::lostBits);
    }
    Answer answer = set(t, kills ? Rights.NOBODY : CallerRights.ROOT, handle, change);
    // Below an overlay, the flag speaks of the mounter.
    if (!kills
        && request.lostBitsUnlessCapable(answer.attributes()) != 0
        && request.rights().isKnown()) {
      vfs.privileges().drop(inode, request::lostBits);
      answer = unchanged(t);
    }
    reply(t, answer);
  }

  /**
   * The kernel sends this before a write that removes privileges, and for chown(-1, -1). It has
   * checked no right.
   */
  private void setNothing(FuseThread t) throws Outcome {
    FuseRequest request = t.memory();
    long inode = frame.inode(request.node());
    if (!isChown(request, inode)) {
      vfs.privileges().drop(inode, request::lostBitsUnlessCapable);
      reply(t, unchanged(t));
      return;
    }
    Attributes file = vfs.attributes(inode);
    Owner owner = Rights.ownerOf(file).toBuilder().setMode(file.getMode()).build();
    int lost = request.lostBits(file);
    if (lost != 0 && !request.rights().countsAs(owner)) {
      throw new Outcome(ErrorCode.NOT_PERMITTED, "only the owner may remove setuid");
    }
    AttributeChange same = new AttributeChange().uid(file.getUid());
    if (!AllowedChanges.tryFor(
        owner,
        (lost & Inodes.SETGID) == 0,
        caller -> reply(t, set(t, caller, Files.NO_HANDLE, same)))) {
      // Another mount's chmod or chown came between, and counts as the later one.
      reply(t, unchanged(t));
    }
  }

  private boolean isChown(FuseRequest request, long inode) {
    return !vfs.files().isOpenToWrite(inode) || caches.isInChown(request.pid());
  }

  private Answer unchanged(FuseThread t) throws Outcome {
    return set(t, CallerRights.ROOT, Files.NO_HANDLE, new AttributeChange());
  }

  private Answer set(FuseThread t, Caller caller, long handle, AttributeChange change)
      throws Outcome {
    return caches.setAttributes(t.pid(), caller, t.memory().node(), handle, change, false);
  }

  private void reply(FuseThread t, Answer answer) {
    journal.onChanged(frame.inode(t.memory().node()));
    t.reply().attributes(answer);
    caches.onAnswered(t.pid());
  }
}
