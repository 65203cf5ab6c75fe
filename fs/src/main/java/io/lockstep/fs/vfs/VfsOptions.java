package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.snapshots.SnapshotTree;

/**
 * Which tree a {@link Vfs} serves, and its limits. Immutable.
 *
 * @param volume the volume
 * @param root the inode of the top directory
 * @param readOnly every change is refused with READ_ONLY
 * @param operationNs an operation that has a deadline ends after this, with or without success
 * @param handlesMax how many files, and how many directories, one uid may have open if the heap
 *     bears that
 * @param process counts the processes of a mount that outlives them, from 1; 0 = any other mount
 * @param acls whether the volume has access control lists
 * @param relatime whether reads move access times
 */
public record VfsOptions(
    long volume,
    long root,
    boolean readOnly,
    long operationNs,
    int handlesMax,
    long process,
    boolean acls,
    boolean relatime) {
  private static final int HANDLES_MAX = 1 << 20;

  public VfsOptions(
      long volume, long root, boolean readOnly, long operationNs, int handlesMax, long process) {
    this(volume, root, readOnly, operationNs, handlesMax, process, false, false);
  }

  public static VfsOptions of(long volume, long root) {
    return new VfsOptions(volume, root, false, Times.DEFAULT.operationNs(), HANDLES_MAX, 0);
  }

  public VfsOptions withReadOnly(boolean value) {
    return new VfsOptions(volume, root, value, operationNs, handlesMax, process, acls, relatime);
  }

  public VfsOptions withOperationNs(long value) {
    return new VfsOptions(volume, root, readOnly, value, handlesMax, process, acls, relatime);
  }

  public VfsOptions withProcess(long number) {
    return new VfsOptions(volume, root, readOnly, operationNs, handlesMax, number, acls, relatime);
  }

  public VfsOptions withAcls(boolean value) {
    return new VfsOptions(
        volume, root, readOnly, operationNs, handlesMax, process, value, relatime);
  }

  public VfsOptions withRelatime(boolean value) {
    return new VfsOptions(volume, root, readOnly, operationNs, handlesMax, process, acls, value);
  }

  /** The root of a vfs that serves a directory as it is in the snapshot with this slot. */
  public static long rootInSnapshot(int slot, long directory) {
    return SnapshotTree.number(slot, directory);
  }

  /** The root of a vfs that serves the pairs of a mirror (P51). */
  public static long rootOfPairs(long volumeRoot) {
    return SnapshotTree.number(0, volumeRoot);
  }

  /**
   * Whether the mount outlives its process (P17). It then lends and holds only what it has noted
   * for a successor.
   */
  public boolean hasHandover() {
    return process != 0;
  }

  /**
   * Whether the permissions of the live inode hold for this one, too: below {@code .snapshots},
   * unless the mount shows nothing else.
   */
  public boolean hasLiveRights(long inode) {
    return SnapshotTree.isInOne(inode) && !SnapshotTree.contains(root);
  }

  public boolean isSnapshot() {
    return SnapshotTree.isInOne(root);
  }

  void checkWritable() throws Outcome {
    if (readOnly) {
      throw new Outcome(ErrorCode.READ_ONLY, "mounted read-only");
    }
  }

  /** The same, and refuses a change to anything in a snapshot. */
  void checkWritable(long inode) throws Outcome {
    checkWritable();
    SnapshotTree.checkChange(inode);
  }
}
