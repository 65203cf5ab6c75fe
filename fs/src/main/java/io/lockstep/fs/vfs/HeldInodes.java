package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.Request;

/**
 * Keeps inodes of any type open at the master, without a descriptor or a lease, so that they
 * outlive their names (P15). Immutable.
 */
public final class HeldInodes {
  private final MasterCalls master;
  private final OpenInodes openInodes;

  HeldInodes(MasterCalls master, OpenInodes openInodes) {
    this.master = master;
    this.openInodes = openInodes;
  }

  /** Holds the inode until {@link #release}, unless this fails. */
  public void hold(long inode) throws Outcome {
    if (SnapshotTree.contains(inode)) {
      throw new Outcome(ErrorCode.NOT_SUPPORTED, "a snapshot keeps its own inodes");
    }
    if (!openInodes.enter(inode, master.deadlineNs())) {
      return;
    }
    try {
      master.ask(Request.newBuilder().setOpenInode(OpenInode.newBuilder().setInode(inode)).build());
      openInodes.registered(inode);
    } catch (Outcome e) {
      openInodes.abandon(
          inode, e.code() == ErrorCode.TIMED_OUT || e.code() == ErrorCode.DISCONNECTED);
      throw e;
    }
  }

  /** Holds what an earlier process of the mount has held, before the first renewal (P17). */
  public void inherit(long inode) throws Outcome {
    if (openInodes.enter(inode, master.deadlineNs())) {
      openInodes.registered(inode);
    }
  }

  public void release(long inode) {
    openInodes.leave(inode);
  }
}
