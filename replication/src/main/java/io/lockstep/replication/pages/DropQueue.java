package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Queues requests to the kernel to drop pages, for a fixed number of threads. Each thread may be
 * blocked in the kernel for long. A node, which is an inode of the kernel, may always use two
 * threads: one that is blocked, and one that has a newer list of pages to spare. It gets more only
 * while less than half of all threads are busy, so that one node cannot block them all.
 *
 * <p>If the queue is full, a drop that a caller waits for is refused, and the caller must retry. A
 * drop that no caller waits for is always accepted: nobody would repeat it, and the kernel would
 * keep stale pages. There is at most one of these for each open file.
 *
 * <p>Guarded by its own lock.
 */
final class DropQueue {
  /** A request to drop pages of a node, and the callbacks that run when it is done. Immutable. */
  record Drop(long node, PagePlan plan, boolean awaited, List<Runnable> dropped) {
    /**
     * Replaces an older drop and takes over its callbacks. The newer plan knows better what to
     * spare.
     */
    Drop inPlaceOf(Drop older) {
      List<Runnable> all = new ArrayList<>(older.dropped);
      all.addAll(dropped);
      return new Drop(node, plan, awaited, List.copyOf(all));
    }
  }

  private static final int THREADS_PER_NODE = 2;

  private final int threads;
  private final int awaitedMax;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();

  /** By node, in the order in which nodes get a thread. Each node has at most one awaited drop. */
  @GuardedBy("lock")
  private final Map<Long, ArrayDeque<Drop>> waiting = new LinkedHashMap<>();

  /** How many threads each node uses. */
  @GuardedBy("lock")
  private final Map<Long, Integer> busy = new HashMap<>();

  @GuardedBy("lock")
  private int awaitedCount;

  @GuardedBy("lock")
  private int busyCount;

  @GuardedBy("lock")
  private boolean closed;

  DropQueue(int threads, int awaitedMax) {
    this.threads = threads;
    this.awaitedMax = awaitedMax;
  }

  /**
   * False if the queue is closed, or if this drop is awaited and too many others are: nothing will
   * be dropped.
   */
  boolean offer(Drop drop) {
    lock.lock();
    try {
      if (closed) {
        return false;
      }
      ArrayDeque<Drop> drops = waiting.get(drop.node);
      Drop older = drop.awaited && drops != null ? awaited(drops) : null;
      if (older != null) {
        drops.remove(older);
        drops.add(drop.inPlaceOf(older));
        return true;
      }
      if (drop.awaited && awaitedCount >= awaitedMax) {
        return false;
      }
      awaitedCount += drop.awaited ? 1 : 0;
      waiting.computeIfAbsent(drop.node, _ -> new ArrayDeque<>()).add(drop);
      changed.signal();
      return true;
    } finally {
      lock.unlock();
    }
  }

  private static @Nullable Drop awaited(ArrayDeque<Drop> drops) {
    return drops.stream().filter(Drop::awaited).findFirst().orElse(null);
  }

  /**
   * Waits for a drop whose node may use a thread. The caller must call {@link #end} after it. Null
   * if the queue is closed.
   */
  @Nullable Drop take() throws InterruptedException {
    lock.lock();
    try {
      Drop drop = next();
      while (drop == null && !closed) {
        changed.await();
        drop = next();
      }
      return drop;
    } finally {
      lock.unlock();
    }
  }

  /** As {@link #take}, without waiting. */
  @Nullable Drop poll() {
    lock.lock();
    try {
      return next();
    } finally {
      lock.unlock();
    }
  }

  /** The kernel has answered: the node no longer uses this thread. */
  void end(long node) {
    lock.lock();
    try {
      busy.merge(node, -1, Integer::sum);
      busy.remove(node, 0);
      busyCount--;
      changed.signal();
    } finally {
      lock.unlock();
    }
  }

  /** How many drops of the node have a thread, plus one if another is about to get one. */
  int underWay(long node) {
    lock.lock();
    try {
      int has = busy.getOrDefault(node, 0);
      boolean begins = waiting.containsKey(node) && busyCount < threads && mayHaveAnother(has);
      return begins ? has + 1 : has;
    } finally {
      lock.unlock();
    }
  }

  /** Closes the queue and returns the drops that were waiting. */
  List<Drop> close() {
    lock.lock();
    try {
      closed = true;
      List<Drop> left = new ArrayList<>();
      waiting.values().forEach(left::addAll);
      waiting.clear();
      awaitedCount = 0;
      changed.signalAll();
      return left;
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private @Nullable Drop next() {
    Iterator<Map.Entry<Long, ArrayDeque<Drop>>> nodes = waiting.entrySet().iterator();
    while (nodes.hasNext()) {
      Map.Entry<Long, ArrayDeque<Drop>> entry = nodes.next();
      long node = entry.getKey();
      if (mayHaveAnother(busy.getOrDefault(node, 0))) {
        ArrayDeque<Drop> drops = entry.getValue();
        Drop drop = drops.poll();
        nodes.remove();
        if (!drops.isEmpty()) {
          // Behind the others.
          waiting.put(node, drops);
        }
        awaitedCount -= drop.awaited ? 1 : 0;
        busyCount++;
        busy.merge(node, 1, Integer::sum);
        return drop;
      }
    }
    return null;
  }

  @GuardedBy("lock")
  private boolean mayHaveAnother(int has) {
    return has < THREADS_PER_NODE || busyCount < threads / 2;
  }
}
