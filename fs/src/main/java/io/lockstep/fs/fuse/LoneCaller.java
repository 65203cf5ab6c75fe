package io.lockstep.fs.fuse;

/**
 * Guesses whether the kernel's requests come from one thread that waits for each answer. A wrong
 * guess costs only time, so updates may race. Guarded by its volatile fields.
 */
final class LoneCaller {
  private static final int CREDIT_NEEDED = 16;
  private static final int CREDIT_MAX = 2 * CREDIT_NEEDED;

  /** A small file is read among five other requests, and a stream among none. */
  private static final int OVERLAP_COST = 3;

  private volatile int caller;
  private volatile int credit;

  /**
   * @param thread 0 = the kernel does not say which
   * @param mayOverlap whether the thread may send more before it has the answer
   */
  void onRequest(int thread, boolean mayOverlap) {
    int earned = thread == caller && thread != 0 ? credit + (mayOverlap ? -OVERLAP_COST : 1) : 0;
    caller = thread;
    credit = Math.max(0, Math.min(CREDIT_MAX, earned));
  }

  boolean isAlone() {
    return credit >= CREDIT_NEEDED;
  }
}
