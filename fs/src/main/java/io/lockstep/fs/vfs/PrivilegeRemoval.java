package io.lockstep.fs.vfs;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.posix.Inodes;
import io.lockstep.wire.posix.Rights;
import java.util.function.ToIntFunction;

/** Removes setuid, setgid and capabilities from files that are written. Immutable. */
public final class PrivilegeRemoval {
  private static final int TRIES_MAX = 8;

  private final Lookups lookups;
  private final Names names;
  private final NameChanges changes;

  PrivilegeRemoval(Lookups lookups, Names names, NameChanges changes) {
    this.lookups = lookups;
    this.names = names;
    this.changes = changes;
  }

  /**
   * Removes setuid and setgid from a file, because a user who may not keep them writes to it.
   * Setgid stays if the group may not execute the file.
   */
  public void drop(long inode) throws Outcome {
    drop(inode, file -> Inodes.privileges(file.getMode()));
  }

  /** The same for the bits that {@code lost} gives. */
  public void drop(long inode, ToIntFunction<Attributes> lost) throws Outcome {
    dropSetId(lookups.attributes(inode), lost);
  }

  /**
   * The same for an open file, and its capabilities. Sends no message if the lease of the file says
   * that it has none.
   */
  public void drop(OpenFile file, ToIntFunction<Attributes> lost) throws Outcome {
    if (file.content().mayHaveSetuid()) {
      Attributes now = lookups.attributes(file.inode());
      dropCapability(now);
      dropSetId(now, lost);
    }
  }

  /** Removes the capabilities of a file that was just written. Not even root's writes keep them. */
  public void dropCapability(OpenFile file) throws Outcome {
    if (file.content().hadCapability()) {
      dropCapability(lookups.attributes(file.inode()));
    }
  }

  /**
   * Clears bits in the name of a user who may do nothing else. So the master refuses a mode that
   * would undo another mount's chmod.
   *
   * @param lost gives the bits that a file loses
   */
  private void dropSetId(Attributes known, ToIntFunction<Attributes> lost) throws Outcome {
    Attributes file = known;
    for (int tries = 1; ; tries++) {
      int mode = file.getMode() & ~lost.applyAsInt(file);
      if (mode == file.getMode()) {
        return;
      }
      try {
        send(
            file,
            SetAttributes.newBuilder()
                .setMode(mode)
                .setCaller(Rights.NOBODY.toBuilder().setGid(file.getGid())));
        return;
      } catch (Outcome e) {
        if (e.code() != ErrorCode.NOT_PERMITTED || tries == TRIES_MAX) {
          throw e;
        }
      }
      names.touched(file.getInode());
      file = lookups.attributes(file.getInode());
    }
  }

  private void dropCapability(Attributes file) throws Outcome {
    if (!file.getCapability().isEmpty()) {
      send(file, SetAttributes.newBuilder().setCapability(ByteString.EMPTY));
    }
  }

  private void send(Attributes file, SetAttributes.Builder change) throws Outcome {
    SnapshotTree.checkChange(file.getInode());
    changes.send(Request.newBuilder().setSetAttributes(change.setInode(file.getInode())));
  }
}
