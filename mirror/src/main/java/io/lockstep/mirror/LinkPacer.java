package io.lockstep.mirror;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.Threads;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Decides when bytes may be asked of the source. It keeps the operator's rate, and lets no more be
 * under way than the link has lately delivered in about a second. A longer queue would gain
 * nothing, and calls would time out in it. Guarded by its own lock.
 */
final class LinkPacer {
  private static final long SECOND_NS = TimeUnit.SECONDS.toNanos(1);
  private static final int PIECE_BYTES_MIN = 128 << 10;
  private static final long QUEUE_NS = TimeUnit.MILLISECONDS.toNanos(800);

  /** A read below {@link #PIECE_BYTES_MIN} that takes 0.3 s is sent again, to a second member. */
  private static final long SMALL_QUEUE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** Asks the source for bytes, and waits for them. */
  interface Read {
    void run() throws Outcome;
  }

  private record Waiter(int sizeBytes, CompletableFuture<Void> admitted) {}

  /** The bytes of all reads up to one that was sent then. */
  private record Delivery(long totalBytes, long sentNs) {}

  private final Threads threads;
  private final CompletableFuture<Void> stopped;
  private volatile long bytesPerSecondMax;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Deque<Waiter> waiters = new ArrayDeque<>();

  @GuardedBy("lock")
  private long underWayBytes;

  @GuardedBy("lock")
  private Delivery last;

  /** What the link has lately delivered. */
  @GuardedBy("lock")
  private long bytesPerSecond;

  @GuardedBy("lock")
  private long fastestNs = SECOND_NS;

  /** When the rate has paid for all that was asked. */
  @GuardedBy("lock")
  private long paidNs;

  LinkPacer(Threads threads, CompletableFuture<Void> stopped) {
    this.threads = threads;
    this.stopped = stopped;
    this.paidNs = nowNs();
    this.last = new Delivery(0, nowNs());
  }

  /** 0 = no limit. */
  void limit(long perSecond) {
    bytesPerSecondMax = perSecond;
  }

  /** The link may have become slower since it was last used. */
  void measureAnew() {
    long nowNs = nowNs();
    synchronized (lock) {
      bytesPerSecond = 0;
      fastestNs = SECOND_NS;
      last = new Delivery(0, nowNs);
    }
  }

  /** How much one read should ask for: a whole number of blocks. */
  int pieceBytes() {
    synchronized (lock) {
      long pieces = Math.max(1, allowedBytesPerSecond() / 8 / PIECE_BYTES_MIN);
      return (int) Math.min(pieces * PIECE_BYTES_MIN, Limits.PAYLOAD_BYTES_MAX);
    }
  }

  /** How much work may be begun, so that it ends within about two seconds. */
  long backlogBytesMax() {
    synchronized (lock) {
      return 2 * (allowedBytesPerSecond() + PIECE_BYTES_MIN);
    }
  }

  @GuardedBy("lock")
  private long allowedBytesPerSecond() {
    long limit = bytesPerSecondMax;
    return limit == 0 ? bytesPerSecond : Math.min(limit, bytesPerSecond);
  }

  /** Waits until the rate allows so many more bytes. Fails once the worker is stopped. */
  void pay(long sizeBytes) throws Outcome {
    long limit = bytesPerSecondMax;
    long nowNs = nowNs();
    long waitNs;
    synchronized (lock) {
      waitNs = limit == 0 ? 0 : Math.max(0, paidNs - nowNs);
      paidNs = nowNs + waitNs + (limit == 0 ? 0 : sizeBytes * SECOND_NS / limit);
    }
    if (waitNs > 0) {
      threads.waits().await(stopped, waitNs);
    }
    if (stopped.isDone()) {
      throw new Outcome(ErrorCode.INTERRUPTED, "the service is stopping");
    }
  }

  /** Runs a read of so many bytes when its turn has come. */
  void fetch(int sizeBytes, Read read) throws Outcome {
    pay(sizeBytes);
    Waiter waiter = new Waiter(sizeBytes, new CompletableFuture<>());
    synchronized (lock) {
      waiters.add(waiter);
    }
    admit();
    while (!waiter.admitted.isDone()) {
      // Each read that is ahead has a deadline.
      threads.waits().await(waiter.admitted, Times.DEFAULT.operationNs());
    }
    long sentNs = nowNs();
    Delivery before;
    synchronized (lock) {
      before = last;
    }
    try {
      read.run();
      onDelivered(sizeBytes, before, sentNs, nowNs());
    } finally {
      synchronized (lock) {
        underWayBytes -= sizeBytes;
      }
      admit();
    }
  }

  /** Measures the rate as TCP's BBR does, so that a burst of answers does not look like speed. */
  private void onDelivered(int sizeBytes, Delivery before, long sentNs, long nowNs) {
    long tookNs = Math.max(1, nowNs - sentNs);
    long intervalNs = Math.max(tookNs, sentNs - before.sentNs);
    synchronized (lock) {
      last = new Delivery(last.totalBytes + sizeBytes, sentNs);
      long measured =
          (long) ((last.totalBytes - before.totalBytes) * (double) SECOND_NS / intervalNs);
      fastestNs = Math.min(fastestNs, tookNs);
      // A quick answer at a low rate shows only that little was asked.
      bytesPerSecond = tookNs > spanNs(sizeBytes) ? measured : Math.max(measured, bytesPerSecond);
    }
  }

  /** How long a read may take. */
  @GuardedBy("lock")
  private long spanNs(int sizeBytes) {
    return fastestNs + (sizeBytes < PIECE_BYTES_MIN ? SMALL_QUEUE_NS : QUEUE_NS);
  }

  private void admit() {
    List<Waiter> admitted = new ArrayList<>();
    synchronized (lock) {
      while (!waiters.isEmpty() && hasRoom(waiters.peek().sizeBytes)) {
        underWayBytes += waiters.peek().sizeBytes;
        admitted.add(waiters.remove());
      }
    }
    admitted.forEach(waiter -> waiter.admitted.complete(null));
  }

  @GuardedBy("lock")
  private boolean hasRoom(int sizeBytes) {
    double windowBytes = bytesPerSecond * (double) spanNs(sizeBytes) / SECOND_NS;
    return underWayBytes <= Math.max(PIECE_BYTES_MIN, windowBytes);
  }

  private long nowNs() {
    return threads.clock().nowNs();
  }
}
