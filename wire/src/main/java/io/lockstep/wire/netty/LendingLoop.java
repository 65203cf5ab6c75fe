package io.lockstep.wire.netty;

import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * An event loop whose place another thread may take for a moment, while the loop sleeps. That
 * thread can then write a frame to a socket without waking the loop, which would cost more than the
 * write.
 *
 * <p>The loop holds a lock except while it waits for sockets. A borrower holds that lock, and
 * counts as the loop's thread. It runs only its own task, and only if none is queued. So tasks
 * never overlap, and keep their order.
 *
 * <p>Guarded by that lock, for which no borrower waits.
 */
final class LendingLoop extends SingleThreadIoEventLoop {
  /** For a larger payload, the caller gains more by going on while the loop sends it. */
  static final int PAYLOAD_BYTES_MAX = 32 << 10;

  private final ReentrantLock turn = new ReentrantLock();
  private final IoHandlerContext sleep = new Sleep();
  private volatile @Nullable Thread borrower;
  private boolean asleep;
  private long wakesAtNs;

  LendingLoop(IoEventLoopGroup parent, Executor executor, IoHandlerFactory handlers) {
    super(parent, executor, handlers);
  }

  /**
   * Runs the task on the calling thread, if the loop sleeps. The task must not call code outside
   * the transport, because the caller may hold locks.
   *
   * @return false if the task did not run, or has returned false
   */
  static boolean tryBorrow(EventExecutor loop, BooleanSupplier task) {
    return loop instanceof LendingLoop lending && lending.tryLend(task);
  }

  private boolean tryLend(BooleanSupplier task) {
    if (turn.isLocked() || !turn.tryLock()) {
      return false;
    }
    if (!asleep) {
      turn.unlock();
      return false;
    }
    borrower = Thread.currentThread();
    try {
      return !hasTasks() && task.getAsBoolean();
    } finally {
      boolean leftWork = hasTasks() || deadlineNanos() < wakesAtNs;
      borrower = null;
      turn.unlock();
      if (leftWork) {
        wake();
      }
    }
  }

  private void wake() {
    try {
      // A bare wake-up would be lost on a loop that is only about to sleep.
      execute(() -> {});
    } catch (RejectedExecutionException e) {
      // The loop has ended.
    }
  }

  @Override
  public boolean inEventLoop(Thread thread) {
    return thread == borrower || super.inEventLoop(thread);
  }

  @Override
  protected int runIo() {
    takeTurn();
    if (hasTasks() || hasScheduledTasks()) {
      return super.runIo();
    }
    wakesAtNs = deadlineNanos();
    asleep = true;
    turn.unlock();
    try {
      return ioHandler().run(sleep);
    } finally {
      takeTurn();
    }
  }

  private void takeTurn() {
    if (!turn.isHeldByCurrentThread()) {
      turn.lock();
      asleep = false;
    }
  }

  /** Answers without a look at the timers, which a borrower may be changing. */
  private final class Sleep implements IoHandlerContext {
    @Override
    public boolean canBlock() {
      return !hasTasks();
    }

    @Override
    public long delayNanos(long nowNs) {
      return Math.max(0, wakesAtNs - ticker().nanoTime());
    }

    @Override
    public long deadlineNanos() {
      return wakesAtNs;
    }

    /** Netty asks this after the wait, and before the first event. LendingLoopTest checks that. */
    @Override
    public boolean shouldReportActiveIoTime() {
      takeTurn();
      return false;
    }
  }
}
