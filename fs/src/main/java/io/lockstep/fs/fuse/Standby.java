package io.lockstep.fs.fuse;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets one thread serve a {@link LoneCaller}, by keeping the others away from the device. The
 * kernel would give each request to the thread that has slept longest, and that change of threads
 * costs as much as a request that the cache answers.
 *
 * <p>The first of the others watches. All return when a second caller comes, or no request was
 * received for a tick. So a slow request holds up the next one for two ticks at most, and a caller
 * that often waits does not pay for the watch.
 *
 * <p>Guarded by its atomics and volatile fields.
 */
final class Standby {
  static final long TICK_NS = TimeUnit.MILLISECONDS.toNanos(2);

  private final LongSupplier clock;
  private final LoneCaller caller = new LoneCaller();
  private final AtomicInteger atDevice = new AtomicInteger();
  private final Semaphore watch = new Semaphore(1);
  private volatile @Nullable Thread watcher;
  private volatile long receivedNs;

  Standby(LongSupplier clock) {
    this.clock = clock;
  }

  /** Waits for a request at the device, and returns the result of {@code read}. */
  int receive(IntSupplier read) {
    atDevice.incrementAndGet();
    try {
      return read.getAsInt();
    } finally {
      receivedNs = noticePause();
      atDevice.decrementAndGet();
    }
  }

  /** See {@link LoneCaller#onRequest}. */
  void onRequest(int thread, boolean mayOverlap) {
    caller.onRequest(thread, mayOverlap);
    maybeCallBack();
  }

  /** The kernel has sent a request of its own, or has ended the connection. */
  void onUnawaited() {
    caller.onUnawaited();
    maybeCallBack();
  }

  private void maybeCallBack() {
    if (!caller.isAlone()) {
      LockSupport.unpark(watcher);
    }
  }

  /** Called between two requests. Returns when this thread is to go to the device again. */
  void awaitNeed() {
    if (!caller.isAlone() || atDevice.get() == 0) {
      return;
    }
    watch.acquireUninterruptibly();
    watcher = Thread.currentThread();
    try {
      while (caller.isAlone()) {
        LockSupport.parkNanos(TICK_NS);
        noticePause();
      }
    } finally {
      watcher = null;
      watch.release();
    }
  }

  /** Returns the time. */
  private long noticePause() {
    long nowNs = clock.getAsLong();
    if (nowNs - receivedNs >= TICK_NS) {
      caller.onPause();
    }
    return nowNs;
  }
}
