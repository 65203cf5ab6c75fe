package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.handles.HandleTable;
import io.lockstep.replication.losses.LossRecord;
import io.lockstep.replication.losses.LostWrites;

/**
 * Keeps the old bytes and the old size of a file that has lost writes from programs that could
 * change them and write them back, until an fsync has reported the loss (P45). Those are the
 * descriptors that are open for both reading and writing.
 *
 * <p>Later descriptors are spared if the lost writes had O_DIRECT. Such programs keep a file open
 * until they have synced it, so a later descriptor belongs to their recovery. That of InnoDB skips
 * a table that it cannot read, and then drops its log.
 *
 * <p>Their writes go on: a database must write its pages before it reaches the fsync that fails,
 * and starts its recovery. Callers check after they have the answer, because fetching it may be
 * what brings the loss to light. Immutable.
 */
public final class LockOut {
  private static final int SECTOR_BYTES = 512;

  private final LostWrites lost;
  private final HandleTable<OpenFile> handles;
  private final HandlesByInode byInode;

  LockOut(LostWrites lost, HandleTable<OpenFile> handles, HandlesByInode byInode) {
    this.lost = lost;
    this.handles = handles;
    this.byInode = byInode;
  }

  /** While this holds, the kernel may keep neither the size nor earlier pages of the file. */
  public boolean holds(long inode) {
    return lost.find(inode) != null;
  }

  void checkRead(OpenFile file) throws Outcome {
    if (isLockedOut(file)) {
      throw refusal(file.inode());
    }
  }

  /**
   * Fails if the file has become shorter. A database would otherwise append a new page in the place
   * of a lost one.
   */
  public void checkSize(long handle, long sizeBytes) throws Outcome {
    OpenFile file = lost.isEmpty() ? null : handles.find(handle);
    LossRecord record = file != null && isLockedOut(file) ? lost.find(file.inode()) : null;
    if (record != null && sizeBytes < record.sizeBytes() && !isWrittenAnew(file, sizeBytes)) {
      throw refusal(file.inode());
    }
  }

  /**
   * Whether this descriptor has written the whole file, which so has the size that it has chosen.
   * SQLite reuses a lost journal that way, and looks behind its end before the fsync that ends the
   * lock-out. A file of whole pages is different: its writer may have rewritten just the first.
   */
  private static boolean isWrittenAnew(OpenFile file, long sizeBytes) {
    return file.descriptor().writtenFromStart() == sizeBytes && sizeBytes % SECTOR_BYTES != 0;
  }

  /**
   * Whether the kernel's pages of the file must stay empty. All descriptors share them, and the
   * kernel serves them to one that is locked out without asking.
   */
  public boolean coversPages(long inode) {
    return holds(inode)
        && byInode.writers(inode).stream().anyMatch(file -> isLockedOut(file) && usesPages(file));
  }

  public static Outcome refusal(long inode) {
    return new Outcome(
        ErrorCode.IO_ERROR, "inode " + inode + " has lost writes that no fsync has reported");
  }

  private boolean isLockedOut(OpenFile file) {
    LossRecord record = file.mode().read() && file.mode().write() ? lost.find(file.inode()) : null;
    return record != null
        && (record.locksOut() || file.descriptor().wasOpenAtLoss(file.content().losses()));
  }

  private static boolean usesPages(OpenFile file) {
    return !file.mode().direct() && !file.mode().append();
  }
}
