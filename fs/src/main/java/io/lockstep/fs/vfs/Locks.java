package io.lockstep.fs.vfs;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.locks.FileLocks;
import io.lockstep.fs.locks.LockOperation;
import io.lockstep.fs.locks.LockSpec;
import io.lockstep.wire.message.FileLockRow;
import io.lockstep.wire.message.LockAction;
import io.lockstep.wire.message.LockHolder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;

/**
 * Sets and releases the locks of applications on open files. No thread waits for a lock: the answer
 * comes through a callback, which must not block. Immutable, but for its listeners.
 */
public final class Locks {
  /** By handle: who has locked through an earlier process of the mount (P17). */
  private final Map<Long, LockHolder> inherited = new HashMap<>();

  private final FileLocks locks;
  private final Files files;
  private final MasterCalls master;
  private final List<LongConsumer> onLost = new CopyOnWriteArrayList<>();

  Locks(FileLocks locks, Files files, MasterCalls master) {
    this.locks = locks;
    this.files = files;
    this.master = master;
    locks.findUsersBy(files::user);
    locks.onLost(handles -> files.onLocksLost(handles).forEach(this::tellLost));
  }

  private void tellLost(long inode) {
    onLost.forEach(listener -> listener.accept(inode));
  }

  /**
   * Adds a listener for files whose locks are lost. The listener has to make sure that the next
   * operation on their descriptors reaches this mount, where it fails. It is called on an agent and
   * must not block.
   */
  public void onLost(LongConsumer listener) {
    onLost.add(listener);
  }

  /** Whether the next lock request through this handle will report a loss. */
  public boolean owesLoss(long handle) {
    return files.hasLostLocks(handle);
  }

  /** Filled and read by the main thread, before the kernel is served. */
  public Map<Long, LockHolder> inherited() {
    return inherited;
  }

  /** See {@link FileLocks#onExclusiveLost}. */
  public void onExclusiveLost(LongConsumer listener) {
    locks.onExclusiveLost(listener);
  }

  /**
   * Locks or unlocks.
   *
   * @param handle that the application uses
   * @param action LOCK_READ, LOCK_WRITE or UNLOCK
   * @param blocking wait for as long as it takes, or until {@link #interrupt}
   * @param done gets the outcome; WOULD_BLOCK, DEADLOCK, INTERRUPTED and NO_LOCKS mean what
   *     fcntl(2) says
   * @throws Outcome if the handle is not open, or its locks were lost. Reads and writes through the
   *     handle fail until this method has reported the loss
   */
  public LockOperation set(
      long handle, LockSpec spec, LockAction action, boolean blocking, Consumer<ErrorCode> done)
      throws Outcome {
    files.checkLocks(handle);
    OpenFile file = files.get(handle);
    file.content().onFileLock(action == LockAction.LOCK_WRITE && file.mode().write());
    return locks.set(spec, action, blocking, handle, done);
  }

  /** Finds a lock that conflicts with this one; null if there is none. */
  public void test(LockSpec spec, LockAction action, BiConsumer<ErrorCode, FileLockRow> onFound) {
    locks.test(spec, action, onFound);
  }

  /** The same, for as long as the answer is wanted. */
  public void test(
      LockSpec spec,
      LockAction action,
      BooleanSupplier wanted,
      BiConsumer<ErrorCode, FileLockRow> onFound) {
    locks.test(spec, action, wanted, onFound);
  }

  public void interrupt(LockOperation operation) {
    locks.interrupt(operation);
  }

  /** False if the process surely has no fcntl lock on the file. */
  public boolean mayHold(long inode, long owner) {
    return locks.mayHold(inode, false, owner);
  }

  /**
   * Releases the fcntl locks of a process on a file, because the process closes a descriptor of
   * that file. Blocks until lockd has confirmed it, or until the deadline of an operation. After
   * that the release is repeated in the background.
   */
  public void drop(long inode, long owner) {
    if (mayHold(inode, owner)) {
      CompletableFuture<ErrorCode> done = new CompletableFuture<>();
      locks.drop(inode, false, owner, done::complete);
      await(done);
    }
  }

  /**
   * A process closes a descriptor, perhaps the last of its open file. If something was locked
   * through it, tells lockd and blocks until lockd has answered. The next request for that lock
   * then waits for {@link #close}.
   */
  public void descriptorClosed(long handle) {
    if (locks.isUsed(handle)) {
      CompletableFuture<ErrorCode> done = new CompletableFuture<>();
      locks.descriptorClosed(handle, done::complete);
      await(done);
    }
  }

  /**
   * The last descriptor of an open file is closed. Releases what was locked through that file
   * alone.
   */
  public void close(long handle) {
    if (locks.isUsed(handle)) {
      CompletableFuture<ErrorCode> done = new CompletableFuture<>();
      locks.close(handle, done::complete);
      await(done);
    }
  }

  private void await(CompletableFuture<ErrorCode> done) {
    OperationLog.phase("locks");
    master.threads().waits().awaitCluster(done, master.leftNs());
    OperationLog.phase("vfs");
  }
}
