package io.lockstep.fs.fuse;

import io.lockstep.core.Clock;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Waits for the write-backs of mapped pages that the kernel has begun.
 *
 * <p>Linux 6.12 and older write back a copy of a page, and take the page itself for clean at once.
 * So a drop does not wait for that request. It is either in the device, or with a thread that has
 * yet to announce it, or being served. This class waits for each place in that order. Before the
 * device, the kernel has a queue that the mount cannot see. That queue is empty whenever the device
 * is empty and the mount has fewer threads than the kernel may send requests.
 *
 * <p>Guarded by its concurrent set and atomic counters.
 */
final class MappedWrites {
  private static final long PAUSE_NS = TimeUnit.MICROSECONDS.toNanos(50);
  private static final long PAUSE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(5);

  /** A thread that takes requests from the kernel. */
  interface Receiver extends AppendOrder.Receiver {
    /** The number of its request, if that writes back pages of this node; else 0. */
    long mappedWriteOf(long node);
  }

  private final Set<Receiver> receivers = ConcurrentHashMap.newKeySet();
  private final AtomicLong added = new AtomicLong();
  private final AtomicLong removed = new AtomicLong();
  private final Clock clock;
  private final BooleanSupplier deviceHasRequests;
  private final int backgroundMax;

  /**
   * @param backgroundMax how many asynchronous requests the kernel sends before it holds some back
   */
  MappedWrites(Clock clock, BooleanSupplier deviceHasRequests, int backgroundMax) {
    this.clock = clock;
    this.deviceHasRequests = deviceHasRequests;
    this.backgroundMax = backgroundMax;
  }

  void add(Receiver receiver) {
    added.incrementAndGet();
    receivers.add(receiver);
  }

  void remove(Receiver receiver) {
    receivers.remove(receiver);
    removed.incrementAndGet();
  }

  WriteBack await(long node, long timeoutNs) {
    long deadlineNs = clock.nowNs() + timeoutNs;
    for (long pauseNs = PAUSE_NS; ; pauseNs += PAUSE_NS) {
      // In this order, the count includes every thread that lived during the look at the device.
      long removedBefore = removed.get();
      boolean empty = !deviceHasRequests.getAsBoolean();
      if (added.get() - removedBefore >= backgroundMax) {
        return WriteBack.UNSURE;
      }
      if (empty) {
        return awaitReceivers(node, deadlineNs);
      }
      if (!tryPause(pauseNs, deadlineNs)) {
        return WriteBack.LATE;
      }
    }
  }

  private WriteBack awaitReceivers(long node, long deadlineNs) {
    for (Receiver receiver : receivers) {
      if (!awaitEnd(receiver::mayHoldUnannounced, deadlineNs)) {
        return WriteBack.LATE;
      }
      long number = receiver.mappedWriteOf(node);
      if (number != 0 && !awaitEnd(() -> receiver.mappedWriteOf(node) == number, deadlineNs)) {
        return WriteBack.LATE;
      }
    }
    return WriteBack.DONE;
  }

  private boolean awaitEnd(BooleanSupplier state, long deadlineNs) {
    for (long pauseNs = PAUSE_NS; state.getAsBoolean(); pauseNs += PAUSE_NS) {
      if (!tryPause(pauseNs, deadlineNs)) {
        return false;
      }
    }
    return true;
  }

  private boolean tryPause(long pauseNs, long deadlineNs) {
    LockSupport.parkNanos(Math.min(pauseNs, PAUSE_MAX_NS));
    return clock.nowNs() - deadlineNs < 0;
  }
}
