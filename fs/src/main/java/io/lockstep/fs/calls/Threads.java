package io.lockstep.fs.calls;

import io.lockstep.core.Clock;
import io.lockstep.core.DaemonThreads;
import io.lockstep.core.SystemClock;
import io.lockstep.replication.session.Waits;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;

/**
 * Gives a vfs its clock and its threads: how callers wait, and how its one background loop runs.
 * Tests on virtual time bring their own. Immutable.
 *
 * @param starter runs a loop under this name in the background, until it returns
 */
public record Threads(Clock clock, Waits waits, BiConsumer<String, Runnable> starter) {
  /** Real threads on the real clock. */
  public static final Threads REAL = of(SystemClock.INSTANCE);

  /** Real threads on this clock. */
  public static Threads of(Clock clock) {
    return of(clock, Waits.PARK, DaemonThreads::start);
  }

  /** Threads that block through {@code waits}. All waits of one operation have one deadline. */
  public static Threads of(Clock clock, Waits waits, BiConsumer<String, Runnable> starter) {
    return new Threads(clock, new OperationWaits(waits, clock, /* isHard= */ false), starter);
  }

  /** The same threads, on which the calls of programs wait for the cluster without a deadline. */
  public Threads hard() {
    return new Threads(clock, new OperationWaits(waits, clock, true), starter);
  }

  /** Waits for this long. */
  public void pause(long durationNs) {
    waits.await(new CompletableFuture<>(), durationNs);
  }
}
