package io.lockstep.fs.kernel;

import io.lockstep.core.Range;
import io.lockstep.fs.vfs.OperationLog;
import io.lockstep.replication.pages.KernelCache;
import io.lockstep.replication.session.Waits;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * Repairs the pages of a write that a read has overtaken (P12). The kernel fills and unlocks the
 * pages before it sends the write. If it drops them then, as it does at each open, a read brings
 * the old bytes back before the mount knows of the write.
 *
 * <p>Such a read comes from another thread, and after the previous write, since the kernel lets one
 * write at a time into the pages of a file.
 *
 * <p>Guarded by its concurrent map.
 */
final class OvertakenWrites {
  private static final long WAIT_NS = TimeUnit.SECONDS.toNanos(1);
  private static final int READS_MAX = 16;
  private static final int FILES_MAX = 4096;

  /**
   * @param thread 0 = unknown, or several
   */
  private record Read(int thread, Range bytes, CompletableFuture<Void> answered) {
    boolean mayHaveOvertaken(Write write) {
      return (thread == 0 || thread != write.thread()) && bytes.overlaps(write.bytes());
    }

    Read with(Read other) {
      return new Read(
          thread == other.thread ? thread : 0,
          new Range(
              Math.min(bytes.offset(), other.bytes.offset()),
              Math.max(bytes.end(), other.bytes.end())),
          CompletableFuture.allOf(answered, other.answered));
    }
  }

  /** By node: the reads through the pages since the last write. */
  private final Map<Long, List<Read>> reads = new ConcurrentHashMap<>();

  private final KernelCache kernel;
  private final LongPredicate mayBeOpen;

  /** Rises if few files could be forgotten, so that not each new file searches all. */
  private volatile int forgetAt = FILES_MAX;

  OvertakenWrites(KernelCache kernel, LongPredicate mayBeOpen) {
    this.kernel = kernel;
    this.mayBeOpen = mayBeOpen;
  }

  /** Notes a read through the pages. The result is to be run when it is answered, or has failed. */
  Runnable beforeRead(int thread, long node, Range bytes) {
    Read read = new Read(thread, bytes, new CompletableFuture<>());
    reads.merge(node, List.of(read), OvertakenWrites::joined);
    if (reads.size() >= forgetAt) {
      // This leaves an entry that has changed since its test.
      reads.entrySet().removeIf(file -> !mayBeOpen.test(file.getKey()));
      forgetAt = Math.max(FILES_MAX, 2 * reads.size());
    }
    return () -> read.answered.complete(null);
  }

  /** Too many reads become one, with their gaps. */
  private static List<Read> joined(List<Read> earlier, List<Read> later) {
    List<Read> all = new ArrayList<>(earlier);
    all.addAll(later);
    return all.size() <= READS_MAX ? all : List.of(all.stream().reduce(Read::with).orElseThrow());
  }

  /** To be called between the store of a write through the pages and its answer. */
  void afterStore(Write write) {
    List<Read> since = reads.remove(write.node());
    Read overtaking =
        since == null
            ? null
            : since.stream()
                .filter(read -> read.mayHaveOvertaken(write))
                .reduce(Read::with)
                .orElse(null);
    if (overtaking != null && kernel.rules().dropsOvertakenPages()) {
      OperationLog.phase("pages");
      // Or the lock of that read would be taken for this write's own. Neither wait may outlast a
      // recall that waits for this write.
      Waits.PARK.await(overtaking.answered, WAIT_NS);
      kernel.dropWritten(write.node(), write.bytes(), WAIT_NS);
    }
  }
}
