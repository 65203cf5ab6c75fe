package io.lockstep.fs.fuse;

import java.util.Comparator;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the appends to each file in the order in which the kernel sent them.
 *
 * <p>The kernel splits an asynchronous append into requests and sends all of them at once, to
 * different threads. Their offsets count from a size that only the kernel knows, so they do not say
 * which piece is the first. But the kernel numbers its requests, and hands them out in that order.
 * Each thread announces the request that it has taken. An append waits until all requests with
 * lower numbers are announced, and then for the earlier appends to its file.
 *
 * <p>A number stays missing if the kernel has withdrawn the request of a killed program. So the
 * first wait also ends when no thread can hold a request that it has yet to announce.
 *
 * <p>Guarded by its concurrent collections.
 */
final class AppendOrder {
  private static final Logger LOG = LoggerFactory.getLogger(AppendOrder.class);

  /** Requests have even numbers, and their interrupts odd ones. */
  private static final int STEP = 2;

  private static final int RECENT = 4096;
  private static final long PAUSE_NS = TimeUnit.MICROSECONDS.toNanos(50);

  /** At least 10 s. Pauses are counted because time also passes while the process is stopped. */
  private static final int PAUSES_MAX = 200_000;

  /** A thread that takes requests from the kernel. */
  interface Receiver {
    boolean mayHoldUnannounced();
  }

  record Append(long node, long number) {}

  private final Set<Receiver> receivers = ConcurrentHashMap.newKeySet();
  private final AtomicLongArray recent = new AtomicLongArray(RECENT);

  /** Each request up to this number is announced, or will never come. */
  private final AtomicLong complete = new AtomicLong();

  private final ConcurrentSkipListMap<Append, CompletableFuture<Void>> ends =
      new ConcurrentSkipListMap<>(
          Comparator.comparingLong(Append::node).thenComparingLong(Append::number));

  void add(Receiver receiver) {
    receivers.add(receiver);
  }

  void remove(Receiver receiver) {
    receivers.remove(receiver);
  }

  void announce(long number) {
    if (number % STEP == 0) {
      recent.set(index(number), number);
    }
  }

  /** {@link #end} must follow. */
  Append announceAppend(long node, long number) {
    Append append = new Append(node, number);
    ends.put(append, new CompletableFuture<>());
    announce(number);
    return append;
  }

  /** The result completes when the append may begin. Each earlier one ends by itself (I10). */
  CompletableFuture<Void> turn(Append append) {
    awaitAnnounced(append.number);
    complete.accumulateAndGet(append.number, Math::max);
    Map.Entry<Append, CompletableFuture<Void>> before = ends.lowerEntry(append);
    return before != null && before.getKey().node == append.node
        ? before.getValue()
        : CompletableFuture.completedFuture(null);
  }

  void end(Append append) {
    ends.remove(append).complete(null);
  }

  private void awaitAnnounced(long number) {
    int pauses = 0;
    for (Receiver receiver : receivers) {
      while (!areAnnouncedBelow(number) && receiver.mayHoldUnannounced()) {
        if (++pauses > PAUSES_MAX) {
          LOG.error("{} is stuck: an append that it may hold is overtaken", receiver);
          return;
        }
        LockSupport.parkNanos(PAUSE_NS);
      }
    }
  }

  private boolean areAnnouncedBelow(long number) {
    long known = complete.get();
    while (known < number && recent.get(index(known + STEP)) == known + STEP) {
      known = complete.accumulateAndGet(known + STEP, Math::max);
    }
    return known >= number;
  }

  private static int index(long number) {
    return Math.floorMod(number / STEP, RECENT);
  }
}
