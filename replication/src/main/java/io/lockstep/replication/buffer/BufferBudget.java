package io.lockstep.replication.buffer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.replication.session.Waits;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Limits the bytes that all write buffers of a mount hold together. Writers that need more wait in
 * line.
 *
 * <p>A replica set that is away may hold the whole budget. So a set that holds little may overdraw
 * it, by a quarter for all sets together.
 *
 * <p>Guarded by its own lock.
 */
public final class BufferBudget {
  private static final long LITTLE_BYTES = 2L * Limits.PAYLOAD_BYTES_MAX;

  private record Waiter(long set, long bytes, CompletableFuture<Void> granted) {}

  private final Object lock = new Object();
  private final long bytesMax;
  private final Waits waits;

  @GuardedBy("lock")
  private long used;

  @GuardedBy("lock")
  private final Map<Long, Long> usedBySet = new HashMap<>();

  @GuardedBy("lock")
  private final ArrayDeque<Waiter> waiters = new ArrayDeque<>();

  public BufferBudget(long bytesMax, Waits waits) {
    this.bytesMax = bytesMax;
    this.waits = waits;
  }

  /**
   * Takes {@code bytes} from the budget, for a file of this replica set. Waits for them if
   * necessary, and throws TIMED_OUT after that time.
   */
  public void take(long set, long bytes, long timeoutNs) throws Outcome {
    Waiter waiter;
    synchronized (lock) {
      if (tryTake(set, bytes, waiters.isEmpty())) {
        return;
      }
      waiter = new Waiter(set, bytes, new CompletableFuture<>());
      waiters.add(waiter);
    }
    if (waits.awaitCluster(waiter.granted, timeoutNs)) {
      return;
    }
    boolean gaveUp;
    synchronized (lock) {
      gaveUp = waiters.remove(waiter);
    }
    if (gaveUp) {
      throw new Outcome(ErrorCode.TIMED_OUT, "the write-back buffer stayed full");
    }
  }

  @GuardedBy("lock")
  private boolean tryTake(long set, long bytes, boolean first) {
    long own = usedBySet.getOrDefault(set, 0L);
    boolean little = own < used && own + bytes <= LITTLE_BYTES;
    boolean fits =
        little ? used + bytes <= bytesMax + bytesMax / 4 : first && used + bytes <= bytesMax;
    if (fits) {
      count(set, bytes);
    }
    return fits;
  }

  @GuardedBy("lock")
  private void count(long set, long bytes) {
    used += bytes;
    usedBySet.merge(set, bytes, Long::sum);
  }

  public void give(long set, long bytes) {
    if (bytes == 0) {
      return;
    }
    List<Waiter> granted = new ArrayList<>();
    synchronized (lock) {
      count(set, -bytes);
      for (Iterator<Waiter> line = waiters.iterator(); line.hasNext(); ) {
        Waiter next = line.next();
        if (tryTake(next.set, next.bytes, next.equals(waiters.peek()))) {
          line.remove();
          granted.add(next);
        }
      }
    }
    granted.forEach(waiter -> waiter.granted.complete(null));
  }

  long used() {
    synchronized (lock) {
      return used;
    }
  }
}
