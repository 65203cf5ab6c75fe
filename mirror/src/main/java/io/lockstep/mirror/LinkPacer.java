package io.lockstep.mirror;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.vfs.Threads;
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
  private static final long UNDER_WAY_BYTES_MAX = 32 << 20;
  private static final long QUEUE_NS = TimeUnit.MILLISECONDS.toNanos(800);

  /** A read below {@link #PIECE_BYTES_MIN} that takes 0.3 s is sent again, to a second member. */
  private static final long SMALL_QUEUE_NS = TimeUnit.MILLISECONDS.toNanos(200);

  private record Waiter(int sizeBytes, CompletableFuture<Void> admitted) {}

  private final Threads threads;
  private final CompletableFuture<Void> stopped;
  private volatile long bytesPerSecondMax;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Deque<Waiter> waiters = new ArrayDeque<>();

  @GuardedBy("lock")
  private long underWayBytes;

  /** What was delivered, fading by 1/e each second. So it is also the bytes per second. */
  @GuardedBy("lock")
  private double recentBytes;

  @GuardedBy("lock")
  private long deliveredNs;

  @GuardedBy("lock")
  private long fastestNs = SECOND_NS;

  /** When the rate has paid for all that was asked. */
  @GuardedBy("lock")
  private long paidNs;

  LinkPacer(Threads threads, CompletableFuture<Void> stopped) {
    this.threads = threads;
    this.stopped = stopped;
    this.deliveredNs = nowNs();
    this.paidNs = nowNs();
  }

  /** 0 = no limit. */
  void limit(long bytesPerSecond) {
    bytesPerSecondMax = bytesPerSecond;
  }

  /** How much one read should ask for: a whole number of blocks. */
  int pieceBytes() {
    synchronized (lock) {
      long pieces = Math.max(1, (long) recentBytes / 8 / PIECE_BYTES_MIN);
      return (int) Math.min(pieces * PIECE_BYTES_MIN, Limits.PAYLOAD_BYTES_MAX);
    }
  }

  /** How much work may be begun, so that it ends within about two seconds. */
  long backlogBytesMax() {
    synchronized (lock) {
      return Math.min(2 * ((long) recentBytes + PIECE_BYTES_MIN), UNDER_WAY_BYTES_MAX);
    }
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
  void fetch(int sizeBytes, Crew.Task read) throws Outcome {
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
    try {
      read.run();
      onDelivered(sizeBytes, sentNs, nowNs());
    } finally {
      synchronized (lock) {
        underWayBytes -= sizeBytes;
      }
      admit();
    }
  }

  private void onDelivered(int sizeBytes, long sentNs, long nowNs) {
    synchronized (lock) {
      double seconds = Math.max(0, nowNs - deliveredNs) / (double) SECOND_NS;
      recentBytes = recentBytes * StrictMath.exp(-seconds) + sizeBytes;
      deliveredNs = nowNs;
      fastestNs = Math.min(fastestNs, nowNs - sentNs);
    }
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
    long spanNs = fastestNs + (sizeBytes < PIECE_BYTES_MIN ? SMALL_QUEUE_NS : QUEUE_NS);
    return underWayBytes <= Math.max(PIECE_BYTES_MIN, recentBytes * spanNs / SECOND_NS);
  }

  private long nowNs() {
    return threads.clock().nowNs();
  }
}
