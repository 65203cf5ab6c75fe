package io.lockstep.fs.fuse;

import java.util.concurrent.atomic.AtomicLong;

/**
 * Guesses whether the kernel's requests come in quick succession from one thread that waits for
 * each answer. A wrong guess costs only time, so updates may race. Guarded by its atomics and its
 * volatile field.
 */
final class LoneCaller {
  private static final int STREAK_MIN = 16;

  /** A small file takes so many reads in a row. A stream takes more. */
  private static final int UNAWAITED_MAX = 2;

  private final AtomicLong streak = new AtomicLong();
  private final AtomicLong unawaited = new AtomicLong();
  private volatile int caller;

  /**
   * @param thread 0 = the kernel does not say which
   * @param mayOverlap whether the thread may send more before it has the answer
   */
  void onRequest(int thread, boolean mayOverlap) {
    if (thread != caller || thread == 0) {
      caller = thread;
      streak.set(0);
    } else if (mayOverlap) {
      onUnawaited();
    } else {
      unawaited.set(0);
      streak.incrementAndGet();
    }
  }

  /** Nobody may be waiting for a request, so others may be queued behind it. */
  void onUnawaited() {
    if (unawaited.incrementAndGet() > UNAWAITED_MAX) {
      streak.set(0);
    }
  }

  void onPause() {
    streak.set(0);
  }

  boolean isAlone() {
    return streak.get() >= STREAK_MIN;
  }
}
