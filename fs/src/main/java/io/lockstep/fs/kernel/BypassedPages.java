package io.lockstep.fs.kernel;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Range;
import io.lockstep.fs.kernel.Write.Route;
import io.lockstep.fs.kernel.Write.Store;
import io.lockstep.fs.vfs.OperationLog;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.pages.KernelCache;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the kernel's pages in step with the reads and writes that bypass them: those under O_DIRECT
 * or O_APPEND.
 *
 * <ul>
 *   <li>Before such a read or write, the stores through mappings of its range must have arrived.
 *       From Linux 6.6 on, the kernel sees to that.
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
  private static final Logger LOG = LoggerFactory.getLogger(BypassedPages.class);

  /**
   * The kernel sends 448 asynchronous requests at a time. If all of them waited for drops, it could
   * not send the read that the drops wait for. So requests beyond this number wait only briefly.
   */
  static final int PATIENT_MAX = 384;

  private static final long BRIEFLY_NS = TimeUnit.SECONDS.toNanos(1);

  private final Vfs vfs;
  private final KernelCache kernel;
  private final PagedFiles paged;
  private final AtomicInteger waiting = new AtomicInteger();
  private final AtomicLong late = new AtomicLong();

  /** The unanswered direct writes that make their file longer, each with the end before it. */
  private final Map<Write, Long> extending = new ConcurrentHashMap<>();

  BypassedPages(Vfs vfs, KernelCache kernel, Nodes nodes) {
    this.vfs = vfs;
    this.kernel = kernel;
    this.paged =
        new PagedFiles(vfs.files()::newestHandle, node -> vfs.files().mayBeOpen(nodes.inode(node)));
  }

  void beforeRead(long node, long handle, Range bytes, boolean direct) throws Outcome {
    if (direct) {
      maybeWriteBack(node, handle, bytes);
    } else {
      paged.onUse(node);
    }
  }

  /** Runs the store of any write, and returns its result. {@link #onEnded} must follow. */
  long store(Write write, Store store) throws Outcome {
    if (write.route() != Route.DIRECT) {
      paged.onUse(write.node());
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
    long offset = bytes.offset();
    try {
      offset = store.run();
      return offset;
    } finally {
      // Also after a failure, because a part may have been written.
      Range tail = from(Math.min(offset, bytes.offset()));
      if (mayHavePages(write) && !tryDrop(write.node(), write.append() ? tail : bytes)) {
        // The write must not fail now: a program would repeat its append.
        onLate(write.node());
      }
    }
  }

  /** Logs the first case, the second, the fourth and so on. */
  private void onLate(long node) {
    long count = late.incrementAndGet();
    if (Long.bitCount(count) == 1) {
      LOG.warn("the kernel still keeps overwritten pages of node {} ({} so far)", node, count);
    }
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
    if (extending.isEmpty()) {
      return false;
    }
    OptionalLong oldEnd =
        extending.entrySet().stream()
            .filter(write -> write.getKey().node() == node && mayHavePages(write.getKey()))
            .mapToLong(Map.Entry::getValue)
            .min();
    return oldEnd.isPresent() && tryDrop(node, from(oldEnd.getAsLong()));
  }

  private static Range from(long offset) {
    return new Range(offset, Range.ALL.end());
  }

  private boolean mayHavePages(Write write) {
    return paged.isUsedSinceOpenOf(write.node(), write.handle());
  }

  private void maybeWriteBack(long node, long handle, Range bytes) throws Outcome {
    if (kernel.writesBackBeforeBypass()
        || !paged.isUsedSinceOpenOf(node, handle)
        || !vfs.files().isOpenToReadAndWritePages(vfs.files().inode(handle))) {
      return;
    }
    // The kernel has waited for the write-backs before this request, but may have begun new ones.
    if (!tryDrop(node, bytes)
        || kernel.awaitWriteBack(node, leftNs()) == KernelCache.WriteBack.LATE) {
      throw lateWriteBack();
    }
  }

  static Outcome lateWriteBack() {
    return new Outcome(ErrorCode.TIMED_OUT, "the kernel does not write back the file's pages");
  }

  private boolean tryDrop(long node, Range bytes) {
    OperationLog.phase("pages");
    boolean patient = waiting.incrementAndGet() <= PATIENT_MAX;
    try {
      return kernel.tryDrop(node, bytes, patient ? leftNs() : BRIEFLY_NS);
    } finally {
      waiting.decrementAndGet();
    }
  }

  private long leftNs() {
    return Math.max(
        BRIEFLY_NS, OperationLog.leftNs(vfs.options().operationNs(), vfs.clock().nowNs()));
  }
}
