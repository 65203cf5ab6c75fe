package io.lockstep.replication.pages;

import io.lockstep.core.Agent;
import io.lockstep.core.Range;
import io.lockstep.replication.session.MountSession;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Holds back the reads of a file between the first drop of its pages and the release (P12).
 *
 * <p>Otherwise a program could fetch a page again, and store into it through a mapping. The drop at
 * the release would have to write that page back, which needs the next lease. Linux also sends no
 * write-back while a truncation or a sync waits for that lease, so the drop could not even go on to
 * the other pages.
 *
 * <p>Confined to the replication agent, but for {@link #pass} and {@link #leave}.
 */
public final class ReadGate {
  /** How long a recall waits for stores through mappings. lockd ends the session after 60 s. */
  static final long STORES_MAX_NS = TimeUnit.SECONDS.toNanos(30);

  /** A release that waits for absent members must not keep programs from reading. */
  private static final long CLOSED_MAX_NS = TimeUnit.SECONDS.toNanos(2);

  /** A read that has passed may itself wait for the next lease. */
  private static final long PASSED_MAX_NS = TimeUnit.MILLISECONDS.toNanos(100);

  private final MountSession session;
  private final Waiters waiters;

  /** Null = the gate is open. */
  private volatile @Nullable CompletableFuture<Void> opened;

  /** The reads that have passed, and are not done. */
  private final AtomicInteger passed = new AtomicInteger();

  private final AtomicLong served = new AtomicLong();

  /** Runs when those are done. */
  private volatile @Nullable Runnable afterPassed;

  private Agent.Timer limit = () -> {};

  ReadGate(MountSession session, Waiters waiters) {
    this.session = session;
    this.waiters = waiters;
  }

  /** {@code then} runs when the reads that have passed are done: they still bring pages. */
  void close(Runnable then) {
    if (opened == null) {
      opened = new CompletableFuture<>();
      limit = session.schedule(CLOSED_MAX_NS, this::open);
    }
    afterPassed = then;
    if (passed.get() == 0) {
      goOn(then);
    } else {
      session.schedule(PASSED_MAX_NS, () -> goOn(then));
    }
  }

  /** The time for which the gate may stay closed begins anew. */
  void prolong() {
    if (opened != null) {
      limit.cancel();
      limit = session.schedule(CLOSED_MAX_NS, this::open);
    }
  }

  boolean hasReads() {
    return passed.get() > 0;
  }

  /** How many reads are done. */
  long served() {
    return served.get();
  }

  private void goOn(Runnable then) {
    if (then.equals(afterPassed)) {
      afterPassed = null;
      then.run();
    }
  }

  void open() {
    CompletableFuture<Void> awaited = opened;
    if (awaited != null) {
      opened = null;
      limit.cancel();
      awaited.complete(null);
    }
  }

  /** Blocks the caller's thread while the gate is closed. Drops spare its pages meanwhile. */
  public void pass(long offset, int length) {
    passed.incrementAndGet();
    CompletableFuture<Void> awaited = opened;
    if (awaited != null) {
      uncount();
      Range read = new Range(offset, offset + length);
      waiters.addRead(read, read);
      session.waits().await(awaited, STORES_MAX_NS + 2 * CLOSED_MAX_NS);
      waiters.remove(read);
      passed.incrementAndGet();
    }
  }

  /** The read that has passed is done. */
  public void leave() {
    served.incrementAndGet();
    uncount();
  }

  private void uncount() {
    Runnable then = passed.decrementAndGet() == 0 ? afterPassed : null;
    if (then != null) {
      session.run(() -> goOn(then));
    }
  }
}
