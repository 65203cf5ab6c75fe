package io.lockstep.fs.handover;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.fs.behind.ChangeQueue;
import io.lockstep.fs.calls.Shortcuts;
import io.lockstep.fs.vfs.KernelCacheTimeouts;
import java.nio.ByteBuffer;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Notes the {@link Shortcuts} of a process for its successor (P17). The successor need not know
 * what was lent, because it can wait until all cached entries have expired. It cannot replace what
 * was held, so it ends the mount if anything was. Before an upgrade, a process takes no new
 * shortcuts.
 *
 * <pre>
 *   end of the last cached entry 8 | whether anything is held 8 | {@link QueueNotes}
 * </pre>
 *
 * <p>Zeros, which an earlier release leaves, say that there is nothing. Guarded by its own lock.
 */
public final class ShortcutNotes implements Shortcuts {
  private static final int WORDS_BYTES = 2 * Long.BYTES;
  public static final int BYTES = WORDS_BYTES + QueueNotes.BYTES;

  private final Word cacheTimeoutsEndNs;
  private final Word held;
  private final ByteBuffer queueMemory;
  private final LongSupplier nowNs;
  private final Executor afterAnswer;
  private final Object lock = new Object();

  // Set once, before the first request.
  private BooleanSupplier holdsAny = () -> false;

  /** Null with {@code names=sync}, which holds nothing. */
  private @Nullable QueueNotes queue;

  @GuardedBy("lock")
  private boolean refusing;

  /** The steps that run, and those whose requests the kernel may still wait for. */
  @GuardedBy("lock")
  private int steps;

  /** How many steps have left something since nothing was held. */
  @GuardedBy("lock")
  private long holds;

  /**
   * @param nowNs a clock that all processes of the mount share, and that stops when the kernel's
   *     timeouts do
   * @param afterAnswer runs a task when the kernel has the answer to the calling thread's request
   */
  public ShortcutNotes(ByteBuffer memory, LongSupplier nowNs, Executor afterAnswer) {
    this.cacheTimeoutsEndNs = new Word(memory, 0);
    this.held = new Word(memory, 1);
    this.queueMemory = memory.slice(WORDS_BYTES, QueueNotes.BYTES);
    this.nowNs = nowNs;
    this.afterAnswer = afterAnswer;
  }

  /**
   * Gives the queue what the predecessor's queue knew.
   *
   * @param changes null = the user has not chosen {@code names=behind}
   * @param anyHeld whether the mount holds anything now
   */
  public void serve(@Nullable ChangeQueue changes, BooleanSupplier anyHeld) {
    holdsAny = anyHeld;
    queue = changes == null ? null : new QueueNotes(queueMemory, changes);
  }

  /**
   * Waits until the kernel uses no cached entry of an earlier process. Until then, the leases of
   * the old session must hold back the changes of other mounts, and this mount must change nothing.
   *
   * @param pause waits for up to so many nanoseconds
   */
  public void awaitCacheTimeouts(LongConsumer pause) {
    while (cacheTimeoutsLeftNs() > 0) {
      pause.accept(cacheTimeoutsLeftNs());
    }
  }

  private long cacheTimeoutsLeftNs() {
    long endNs = cacheTimeoutsEndNs.get();
    return endNs == 0 ? 0 : Math.max(0, endNs - nowNs.getAsLong());
  }

  /** Whether the end of the process loses something of which no descriptor can tell. */
  public boolean isHolding() {
    return held.get() != 0;
  }

  /** Whether a successor could go on at once. */
  public boolean isClear() {
    return cacheTimeoutsLeftNs() == 0 && !isHolding();
  }

  /** While new shortcuts are refused, the earlier ones end by themselves within a few seconds. */
  public void refuse(boolean value) {
    synchronized (lock) {
      refusing = value;
    }
  }

  @Override
  public boolean tryLend() {
    synchronized (lock) {
      if (!refusing) {
        cacheTimeoutsEndNs.set(nowNs.getAsLong() + KernelCacheTimeouts.CACHED_ENTRY_NS_MAX);
      }
      return !refusing;
    }
  }

  @Override
  public boolean mayHold() {
    synchronized (lock) {
      return queue != null && !refusing;
    }
  }

  @Override
  public boolean tryHold(BooleanSupplier step) {
    synchronized (lock) {
      if (!mayHold()) {
        return false;
      }
      count(1, 0);
    }
    boolean left = true;
    try {
      left = step.getAsBoolean();
      return left;
    } finally {
      if (left) {
        // A successor would repeat the request, although the queue may have sent its change.
        afterAnswer.execute(() -> count(-1, 1));
      } else {
        count(-1, 0);
      }
    }
  }

  private void count(int moreSteps, long moreHolds) {
    synchronized (lock) {
      steps += moreSteps;
      holds += moreHolds;
      held.set(steps > 0 || holds > 0 ? 1 : 0);
    }
  }

  @Override
  public void onSynced(long inode) {
    if (queue != null) {
      queue.onSynced(inode);
    }
  }

  /** Notes if nothing is held any more. Only one thread may call this. */
  public void refresh() {
    long earlier;
    synchronized (lock) {
      earlier = holds;
    }
    if (earlier > 0 && !holdsAny.getAsBoolean()) {
      // What is no longer held was sent, or is among the losses by now.
      queue.noteNewLosses();
      count(0, -earlier);
    }
  }

  /** The same while no request runs. The successor then repeats no report of a loss. */
  public void refreshAll() {
    refresh();
    if (queue != null) {
      count(1, 0);
      queue.noteLosses();
      count(-1, 0);
    }
  }
}
