package io.lockstep.core;

import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a refused operation may be tried again. The pause doubles with each refusal up to a
 * limit, and starts anew after a success. Confined to its owner.
 */
public final class RetryPause {
  /** With jitter, the limit rises by this part of all pauses so far. */
  private static final int PART = 32;

  private final long minNs;
  private final long maxNs;
  private final @Nullable DoubleSupplier random;

  /** 0 = no refusal since the last success. */
  private long pauseNs;

  private long spentNs;
  private long refusedNs;

  public RetryPause(long minNs, long maxNs) {
    this(minNs, maxNs, null);
  }

  /**
   * With decorrelated jitter, so that clients that failed together do not come back together. The
   * limit starts at a quarter and rises with the time spent, so that the last pause adds little to
   * the whole wait.
   *
   * @param random gives numbers from 0 to 1; null = no jitter
   */
  public RetryPause(long minNs, long maxNs, @Nullable DoubleSupplier random) {
    Check.that(minNs > 0 && minNs <= maxNs, "a pause from %d to %d", minNs, maxNs);
    this.minNs = minNs;
    this.maxNs = maxNs;
    this.random = random;
  }

  /** The pauses after a message that is sent now. */
  public static RetryPause begun(long minNs, long maxNs, long nowNs) {
    RetryPause pause = new RetryPause(minNs, maxNs);
    pause.onRefused(nowNs);
    return pause;
  }

  /** The next pause, for a caller that sleeps or sets a timer itself. */
  public long nextNs() {
    if (random == null) {
      pauseNs = pauseNs == 0 ? minNs : Math.min(2 * pauseNs, maxNs);
    } else {
      long rangeNs = 3 * Math.max(pauseNs, minNs) - minNs;
      long limitNs = Math.min(maxNs, maxNs / 4 + spentNs / PART);
      pauseNs = Math.min(limitNs, minNs + (long) (random.getAsDouble() * rangeNs));
      spentNs += pauseNs;
    }
    return pauseNs;
  }

  /** The operation was refused. */
  public void onRefused(long nowNs) {
    refusedNs = nowNs;
    nextNs();
  }

  /**
   * Whether it is time to repeat a message that has no answer yet. If so, the next pause begins.
   */
  public boolean tryRepeat(long nowNs) {
    boolean over = isOver(nowNs);
    if (over) {
      onRefused(nowNs);
    }
    return over;
  }

  /** The operation succeeded, or the reason for the refusal is gone. */
  public void onDone() {
    pauseNs = 0;
    spentNs = 0;
  }

  /** Whether the operation may be tried now. */
  public boolean isOver(long nowNs) {
    return leftNs(nowNs) == 0;
  }

  /** The time until the operation may be tried. */
  public long leftNs(long nowNs) {
    return pauseNs == 0 ? 0 : Math.max(0, pauseNs - (nowNs - refusedNs));
  }
}
