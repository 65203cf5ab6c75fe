package io.lockstep.fs.handover;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Stops new requests for an upgrade. Reads and writes through the kernel's pages stop last, because
 * a request that drops pages waits for them. Guarded by its semaphores.
 */
final class RequestGate {
  /** Runs while only those reads and writes pass. Returns false if it has not ended in time. */
  interface Flush {
    boolean tryRun(long timeoutNs) throws InterruptedException;
  }

  private final int requestsMax;

  // Each request that is being served holds one permit.
  private final Semaphore paged;
  private final Semaphore others;

  RequestGate(int requestsMax) {
    this.requestsMax = requestsMax;
    this.paged = new Semaphore(requestsMax, true);
    this.others = new Semaphore(requestsMax, true);
  }

  /** Waits while the gate is closed. The caller runs the result when its request has ended. */
  Runnable enter(boolean usesPages) {
    Semaphore permits = usesPages ? paged : others;
    permits.acquireUninterruptibly();
    return permits::release;
  }

  /** Waits for the requests under way. False if they do not end in time: the gate stays open. */
  boolean tryClose(long timeoutNs, Flush flush) throws InterruptedException {
    long deadlineNs = System.nanoTime() + timeoutNs;
    if (!others.tryAcquire(requestsMax, timeoutNs, TimeUnit.NANOSECONDS)) {
      return false;
    }
    boolean closed = false;
    try {
      closed =
          flush.tryRun(deadlineNs - System.nanoTime())
              && paged.tryAcquire(
                  requestsMax, deadlineNs - System.nanoTime(), TimeUnit.NANOSECONDS);
      return closed;
    } finally {
      if (!closed) {
        others.release(requestsMax);
      }
    }
  }

  void open() {
    paged.release(requestsMax);
    others.release(requestsMax);
  }
}
