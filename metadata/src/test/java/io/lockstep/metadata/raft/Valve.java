package io.lockstep.metadata.raft;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;

/** Holds threads and tasks while it is closed. One thread opens and closes it, any may pass. */
final class Valve {
  private final AtomicInteger held = new AtomicInteger();
  private volatile CompletableFuture<Void> opened = CompletableFuture.completedFuture(null);

  void close() {
    if (!isClosed()) {
      opened = new CompletableFuture<>();
    }
  }

  /** Returns whether it has held anything. */
  boolean open() {
    opened.complete(null);
    return held.getAndSet(0) > 0;
  }

  boolean isClosed() {
    return !opened.isDone();
  }

  boolean isHolding() {
    return held.get() > 0;
  }

  CompletableFuture<Void> whenOpen() {
    CompletableFuture<Void> now = opened;
    if (!now.isDone()) {
      held.incrementAndGet();
    }
    return now;
  }

  void pass() {
    whenOpen().join();
  }
}
