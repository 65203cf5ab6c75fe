package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.calls.CallWait;
import io.lockstep.fs.calls.OperationLog;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.kernel.Write.Store;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;

/**
 * Keeps the kernel's pages in step with the reads and writes that bypass them: those under O_DIRECT
 * or O_APPEND.
 *
 * <ul>
 *   <li>Before such a read or write, the stores through mappings of its range must have arrived.
 *       From Linux 6.6 on, the kernel sees to that. Before, the request waits until that is
 *       certain, or fails: a late write-back would undo a write.
 *   <li>After such a write, and before its answer, its pages are dropped. All kernels need that:
 *       6.12 drops them itself, but too early for an asynchronous write, and no kernel knows the
 *       real offset of an append.
 * </ul>
 *
 * <p>A drop waits for reads and for write-backs. It runs before or after the call of the vfs, so it
 * holds no lease and no range that these could wait for.
 *
 * <p>Guarded by its concurrent collections.
 */
final class BypassedPages {
  private static final long BRIEFLY_NS = TimeUnit.SECONDS.toNanos(1);
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(20);

  private record Read(long node, Range bytes, long number) {}

  private final Vfs vfs;
  private final KernelCache kernel;
  private final PagedFiles paged;

  /** The unanswered reads through the pages. */
  private final Set<Read> reads = ConcurrentHashMap.newKeySet();

  private final AtomicLong readCount = new AtomicLong();

  /** The unanswered direct writes that make their file longer, each with the end before it. */
  private final Map<Write, Long> extending = new ConcurrentHashMap<>();

  BypassedPages(Vfs vfs, KernelCache kernel, Nodes nodes) {
    this.vfs = vfs;
    this.kernel = kernel;
    this.paged =
        new PagedFiles(vfs.files()::newestHandle, node -> vfs.files().mayBeOpen(nodes.inode(node)));
  }

  Runnable beforeRead(long node, long handle, Range bytes, boolean direct) throws Outcome {
    if (direct) {
      maybeWriteBack(node, handle, bytes);
      return () -> {};
    }
    paged.onUse(node, bytes);
    Read read = new Read(node, bytes, readCount.incrementAndGet());
    reads.add(read);
    return () -> reads.remove(read);
  }

  boolean mayHavePages(long node) {
    return paged.mayHaveUsed(node, Range.ALL);
  }

  boolean isPagedRead(long node, Range bytes) {
    return reads.stream().anyMatch(read -> read.node == node && read.bytes.equals(bytes));
  }

  /** Runs the store of any write, and returns its result. {@link #onEnded} must follow. */
  long store(Write write, Store store) throws Outcome {
    if (write.route() != Route.DIRECT) {
      paged.onUse(write.node(), write.bytes());
      return store.run();
    }
    Range bytes = write.bytes();
    if (!write.append()) {
      // A write-back ends at the size that the kernel knows, so it cannot undo an append.
      maybeWriteBack(write.node(), write.handle(), bytes);
    }
    long size = vfs.files().get(write.handle()).content().knownSize();
    if (write.append() || bytes.end() > size) {
      extending.put(write, Math.min(size, bytes.offset()));
    }
    long offset;
    try {
      offset = store.run();
    } catch (Outcome e) {
      // A part may have been written, and that of an append at any offset.
      tryDropWritten(write, write.append() ? from(bytes.offset()) : bytes);
      throw e;
    }
    long end = Math.max(offset, bytes.offset()) + bytes.length();
    if (!tryDropWritten(write, new Range(Math.min(offset, bytes.offset()), end))) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the kernel does not drop the overwritten pages");
    }
    return offset;
  }

  private boolean tryDropWritten(Write write, Range bytes) throws Outcome {
    if (!mayHavePages(write) || !kernel.rules().dropsBypassedPages()) {
      return true;
    }
    long newest = readCount.get();
    Predicate<Read> earlier =
        read -> read.number <= newest && read.node == write.node() && read.bytes.overlaps(bytes);
    // Stores to the last page may go on beside an append. Beside an overwrite, they are a race.
    // A write that had to wait for stores gains nothing by a guess, so it waits for its pages, too.
    boolean mayBeMapped = mayHaveStores(write.node(), write.handle(), bytes);
    long inode = vfs.files().inode(write.handle());
    BooleanSupplier mayBeDirty =
        () -> mayBeMapped || (write.append() && vfs.files().isOpenToReadAndWrite(inode));
    return tryDrop(
        write.node(),
        bytes,
        () ->
            kernel
                .rules()
                .sparesLockedPages(reads.stream().anyMatch(earlier), mayBeDirty.getAsBoolean()));
  }

  void onEnded(Write write) {
    if (write.route() == Route.DIRECT) {
      extending.remove(write);
    }
  }

  /**
   * To be called between reading a size and telling it to the kernel. The size may count an
   * unanswered write, for which the kernel's last page still has zeros.
   *
   * @return whether pages were dropped; the kernel then ignores the size in the answer
   */
  boolean maybeDropOldEnd(long node) {
    if (extending.isEmpty() || !kernel.rules().dropsOldEnd()) {
      return false;
    }
    OptionalLong oldEnd =
        extending.entrySet().stream()
            .filter(write -> write.getKey().node() == node && mayHavePages(write.getKey()))
            .mapToLong(Map.Entry::getValue)
            .min();
    if (oldEnd.isEmpty()) {
      return false;
    }
    OperationLog.phase("pages");
    return kernel.tryDrop(node, from(oldEnd.getAsLong()), leftNs());
  }

  private static Range from(long offset) {
    return new Range(offset, Range.ALL.end());
  }

  private boolean mayHavePages(Write write) {
    return paged.isUsedSinceOpenOf(write.node(), write.handle());
  }

  /** Whether mappings may have stores that the kernel has not sent before a direct request. */
  private boolean mayHaveStores(long node, long handle, Range bytes) throws Outcome {
    return !kernel.writesBackBeforeBypass()
        && paged.isUsedSinceOpenOf(node, handle)
        && paged.mayHaveUsed(node, bytes)
        && vfs.files().isOpenToReadAndWritePages(vfs.files().inode(handle));
  }

  private void maybeWriteBack(long node, long handle, Range bytes) throws Outcome {
    if (!mayHaveStores(node, handle, bytes)) {
      return;
    }
    // The kernel has waited for the write-backs before this request, but may have begun new ones.
    if (!tryDrop(node, bytes, () -> false) || !tryPatiently(() -> tryAwaitWriteBack(node))) {
      throw lateWriteBack();
    }
  }

  private boolean tryAwaitWriteBack(long node) {
    long deadlineNs = vfs.clock().nowNs() + leftNs();
    for (long leftNs = leftNs(); leftNs > 0; leftNs = deadlineNs - vfs.clock().nowNs()) {
      WriteBack found = kernel.awaitWriteBack(node, leftNs);
      if (found != WriteBack.UNSURE || !kernel.rules().awaitsQueuedWriteBacks()) {
        return found != WriteBack.LATE;
      }
      LockSupport.parkNanos(PAUSE_NS);
    }
    return false;
  }

  static Outcome lateWriteBack() {
    return new Outcome(ErrorCode.TIMED_OUT, "the kernel does not write back the file's pages");
  }

  private boolean tryDrop(long node, Range bytes, BooleanSupplier maySpare) {
    OperationLog.phase("pages");
    return tryPatiently(() -> kernel.tryDropOrSpare(node, bytes, maySpare, leftNs()));
  }

  /** The pages may be locked by reads or write-backs that wait for the cluster. */
  boolean tryPatiently(BooleanSupplier attempt) {
    while (!attempt.getAsBoolean()) {
      OperationLog.phase("pages");
      if (!vfs.waits().isHard() || !isContentAwaited()) {
        return false;
      }
      do {
        if (!vfs.waits().tryPause(CallWait.LOOK_NS)) {
          return false;
        }
      } while (isContentAwaited());
    }
    return true;
  }

  /** Whether another call waits for the bytes of this thread's file. */
  private boolean isContentAwaited() {
    long inode = OperationLog.servedInode();
    return vfs.operations().waiting(vfs.clock().nowNs()).stream()
        .anyMatch(call -> call.inode() == inode && call.phase().equals("content"));
  }

  private long leftNs() {
    if (vfs.waits().isHard()) {
      return vfs.options().operationNs();
    }

    return Math.max(
        BRIEFLY_NS, OperationLog.leftNs(vfs.options().operationNs(), vfs.clock().nowNs()));
  }
}
