package io.lockstep.fs.kernel;

import io.lockstep.fs.calls.OperationLog;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Keeps the kernel from showing zeros behind the end of a file that this mount truncates (P12). It
 * takes the new size only when the caller has woken up. Until then it fills a short answer up with
 * zeros, so such an answer waits. And afterwards, no notice may bring the old size back.
 *
 * <p>Guarded by its concurrent sets.
 */
final class Truncations {
  /** The time that a caller gets to wake up, unless it is seen to have done so. */
  private static final long WAKE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private static final long POLL_NS = TimeUnit.MICROSECONDS.toNanos(200);

  /**
   * @param doneNs when the mount has executed it
   */
  private record Cut(
      int thread, long node, long size, CompletableFuture<Long> doneNs, AtomicBoolean answered) {
    boolean isOld() {
      return doneNs.isDone() && System.nanoTime() - doneNs.join() > WAKE_NS;
    }

    boolean isTaken() {
      return isOld() || (answered.get() && Sender.isAtRest(thread));
    }
  }

  /** A notice of a size that is read after this has begun. Guarded by its monitor. */
  final class Notice implements AutoCloseable {
    private final long node;
    private boolean outdated;

    private Notice(long node) {
      this.node = node;
    }

    /** A truncation waits for {@code send}, which therefore must not wait for any request. */
    synchronized void unlessOutdated(Runnable send) {
      if (!outdated) {
        send.run();
      }
    }

    private synchronized void outdate() {
      outdated = true;
    }

    @Override
    public void close() {
      notices.remove(this);
    }
  }

  private final Set<Cut> cuts = ConcurrentHashMap.newKeySet();
  private final Set<Notice> notices = ConcurrentHashMap.newKeySet();

  Notice beginNotice(long node) {
    Notice notice = new Notice(node);
    notices.add(notice);
    return notice;
  }

  /** A thread makes a file shorter. The result is to be run before the answer. */
  Runnable begin(int thread, long node, long size) {
    Cut cut = new Cut(thread, node, size, new CompletableFuture<>(), new AtomicBoolean());
    cuts.add(cut);
    return () -> {
      notices.stream().filter(notice -> notice.node == node).forEach(Notice::outdate);
      cut.doneNs.complete(System.nanoTime());
    };
  }

  void onAnswered(int thread) {
    for (Cut cut : cuts) {
      if (cut.thread == thread && cut.doneNs.isDone()) {
        cut.answered.set(true);
      }
    }
  }

  void onRequest(int thread) {
    if (!cuts.isEmpty()) {
      cuts.removeIf(
          cut -> cut.isOld() || (thread != 0 && cut.thread == thread && cut.doneNs.isDone()));
    }
  }

  /**
   * A read through the pages has met the end of a file of this size. With the new size, the caller
   * of a truncation goes to sleep on these pages.
   *
   * @param owned whether this mount decides the size. If not, a truncation under way has cut
   *     nothing, and its lease may wait for these pages
   */
  void awaitKernel(long node, long size, BooleanSupplier owned) {
    for (Cut cut : cuts) {
      if (cut.node == node && cut.size == size) {
        OperationLog.phase("pages");
        while (cuts.contains(cut)
            && (owned.getAsBoolean() || cut.doneNs.isDone())
            && !cut.isTaken()) {
          LockSupport.parkNanos(POLL_NS);
        }
      }
    }
  }
}
