package io.lockstep.fs.calls;

import io.lockstep.core.Clock;
import io.lockstep.replication.session.Waits;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Gives all waits of one operation one deadline together, or none (I10). The calling thread's
 * operation is the one in the {@link OperationLog}; other threads have their full time in each
 * wait. Immutable.
 *
 * @param waits blocks the thread
 * @param isHard whether an operation that serves a program has no deadline
 */
public record OperationWaits(Waits waits, Clock clock, boolean isHard) implements Waits {
  /** An operation that is too late still takes back what it has begun, which may ask the master. */
  private static final long LEFT_MIN_NS = TimeUnit.SECONDS.toNanos(1);

  @Override
  public boolean awaitCluster(CompletableFuture<?> future, long timeoutNs) {
    CallWait call = OperationLog.callWait();
    return call == null
        ? waits.await(future, timeoutNs)
        : call.await(waits, clock, future, timeoutNs);
  }

  @Override
  public void giveUpIf(@Nullable BooleanSupplier condition) {
    CallWait call = OperationLog.callWait();
    if (call != null) {
      call.giveUpIf(condition);
    }
  }

  @Override
  public boolean isGivenUp() {
    CallWait call = OperationLog.callWait();
    return call != null && call.isGivenUp();
  }

  @Override
  public boolean await(CompletableFuture<?> future, long timeoutNs) {
    return waits.await(future, timeoutNs);
  }

  @Override
  public void onProgress() {
    OperationLog.onProgress(clock.nowNs());
  }

  @Override
  public long leftNs(long operationNs) {
    if (isHard && OperationLog.callWait() != null) {
      return ENDLESS_NS;
    }
    long leftNs = OperationLog.leftNs(operationNs, clock.nowNs());
    return Math.max(Math.min(LEFT_MIN_NS, operationNs), leftNs);
  }
}
