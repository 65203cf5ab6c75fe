package io.lockstep.fs.fuse;

import io.lockstep.core.Clock;
import io.lockstep.replication.pages.KernelCache.WriteBack;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Waits for the write-backs of mapped pages that the kernel has begun.
 *
 * <p>Linux 6.12 and older write back a copy of a page, and take the page itself for clean at once.
 * So a drop does not wait for that request. It is either in the device, or with a thread that has
 * yet to announce it, or being served. This class waits for each place in that order.
 *
 * <p>Guarded by its concurrent set.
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
    receivers.add(receiver);
  }

  void remove(Receiver receiver) {
    receivers.remove(receiver);
  }

  WriteBack await(long node, long timeoutNs) {
    long deadlineNs = clock.nowNs() + timeoutNs;
    boolean crowded = isCrowded();
    for (long pauseNs = PAUSE_NS;
        !crowded && deviceHasRequests.getAsBoolean();
        pauseNs += PAUSE_NS) {
      if (!tryPause(pauseNs, deadlineNs)) {
        return WriteBack.LATE;
      }
      crowded = isCrowded();
    }
    crowded |= isCrowded();
    for (Receiver receiver : receivers) {
      if (!awaitEnd(receiver::mayHoldUnannounced, deadlineNs)) {
        return WriteBack.LATE;
      }
      long number = receiver.mappedWriteOf(node);
      if (number != 0 && !awaitEnd(() -> receiver.mappedWriteOf(node) == number, deadlineNs)) {
        return WriteBack.LATE;
      }
    }
    return crowded ? WriteBack.UNSURE : WriteBack.DONE;
  }

  /**
   * Whether the kernel may be holding requests back. Each request that it has sent keeps a thread.
   * Half of the limit allows for the threads that end between two looks.
   */
  private boolean isCrowded() {
    return receivers.size() >= backgroundMax / 2;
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
