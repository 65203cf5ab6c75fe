package io.lockstep.storage.server.disk;

import io.lockstep.core.Clock;
import io.lockstep.storage.store.Prefetch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a disk agent from waiting for the disk in a client's read. If the bytes are not cached,
 * another thread runs a {@link Prefetch}, and the read then begins anew. So many reads wait for the
 * disk side by side, and yet each sees its object between two changes.
 *
 * <p>The detour costs two wake-ups. So the agent takes it in advance only while reads keep other
 * work waiting, or would without it. Otherwise it first tries to read from the cache.
 *
 * <p>Confined to its disk agent, but for the volatile fields.
 */
public final class Prefetcher {
  /** About the cost of the detour. */
  static final long SLOW_NS = TimeUnit.MICROSECONDS.toNanos(100);

  static final long NEEDED_NS = TimeUnit.SECONDS.toNanos(1);

  /** After so many cached reads in a row, only a sample of the reads asks the kernel. */
  static final int CACHED_MIN = 256;

  static final int SAMPLE = 16;

  /** A read this slow has hardly just waited for a core, so it ends the sampling. */
  static final long VERY_SLOW_NS = TimeUnit.MILLISECONDS.toNanos(3);

  private final Clock clock;
  private final BooleanSupplier othersWait;
  private final AtomicLong batches = new AtomicLong();
  private volatile @Nullable Executor readers;
  private volatile boolean always;
  private volatile long neededUntilNs;
  private long cachedInARow;

  Prefetcher(Clock clock, BooleanSupplier othersWait) {
    this.clock = clock;
    this.othersWait = othersWait;
    this.neededUntilNs = clock.nowNs();
  }

  /**
   * Called before the first read.
   *
   * @param simulated whether reads take time only in that executor
   */
  void use(@Nullable Executor threads, boolean simulated) {
    readers = threads;
    always = simulated;
  }

  /** The agent itself has read since this time. */
  public void onRead(long beginNs) {
    maybeNeed(beginNs, othersWait);
    cachedInARow = clock.nowNs() - beginNs > VERY_SLOW_NS ? 0 : cachedInARow + 1;
  }

  /** The agent begins with further operations. */
  void onBatch() {
    batches.incrementAndGet();
  }

  private void maybeNeed(long beginNs, BooleanSupplier inTheWay) {
    long nowNs = clock.nowNs();
    if (nowNs - beginNs > SLOW_NS && inTheWay.getAsBoolean()) {
      neededUntilNs = nowNs + NEEDED_NS;
    }
  }

  public boolean isNeeded() {
    boolean mayMiss = cachedInARow < CACHED_MIN || cachedInARow % SAMPLE == 0;
    return readers != null && (always || (mayMiss && neededUntilNs - clock.nowNs() > 0));
  }

  /**
   * Runs both on another thread. False if there is nothing to fetch, or the daemon is closing.
   *
   * @param deadlineNs after this time, only {@code then} runs
   */
  public boolean tryRun(@Nullable Runnable prefetch, long deadlineNs, Runnable then) {
    if (prefetch == null || readers == null) {
      return false;
    }
    cachedInARow = 0;
    long batch = batches.get();
    try {
      readers.execute(() -> {
        try {
          long beginNs = clock.nowNs();
          if (beginNs - deadlineNs <= 0) {
            prefetch.run();
            maybeNeed(beginNs, () -> batches.get() != batch);
          }
        } finally {
          then.run();
        }
      });
      return true;
    } catch (RejectedExecutionException _) {
      return false;
    }
  }
}
