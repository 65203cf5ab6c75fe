package io.lockstep.replication.pages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Range;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.List;

/**
 * The reads and writes of callers that wait for a lease of one file. Each is added before the agent
 * sees it, and removed when it begins under a lease or fails. Guarded by its own lock.
 */
public final class Waiters {
  private record Waiter(Range range, boolean write) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final IdentityHashMap<Object, Waiter> waiters = new IdentityHashMap<>(1);

  public void addRead(Object who, Range range) {
    add(who, new Waiter(range, false));
  }

  public void addWrite(Object who, Range range) {
    add(who, new Waiter(range, true));
  }

  private void add(Object who, Waiter waiter) {
    synchronized (lock) {
      waiters.put(who, waiter);
    }
  }

  /** Returns false if the operation does not wait. */
  public boolean remove(Object who) {
    synchronized (lock) {
      return waiters.remove(who) != null;
    }
  }

  public WaitingRequests snapshot() {
    List<Range> reads = new ArrayList<>();
    List<Range> writes = new ArrayList<>();
    synchronized (lock) {
      for (Waiter waiter : waiters.values()) {
        (waiter.write ? writes : reads).add(waiter.range);
      }
    }
    return new WaitingRequests(reads, writes);
  }
}
