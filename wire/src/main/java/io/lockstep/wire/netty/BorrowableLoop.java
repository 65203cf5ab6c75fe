package io.lockstep.wire.netty;

import io.netty.channel.IoHandlerFactory;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * An event loop that a caller can borrow, to send its request and receive the answer itself. That
 * spares two wake-ups of the loop's own thread, the <i>home thread</i> (P49).
 *
 * <p>Nobody runs the loop between two loans, until the home thread takes it back. So it suits only
 * connections on which nothing urgent happens unless a borrower waits for it.
 *
 * <p>Confined to whichever thread is its runner.
 */
final class BorrowableLoop extends SingleThreadIoEventLoop {
  /** The home thread takes the loop back when no loan has begun for so long. */
  private static final long REST_NS = TimeUnit.MILLISECONDS.toNanos(50);

  /** Null while the loop can be borrowed. */
  private final AtomicReference<@Nullable Thread> runner = new AtomicReference<>();

  private volatile @Nullable Thread homeThread;
  private volatile boolean wanted;

  BorrowableLoop(String name, IoHandlerFactory handlers) {
    super(null, new DefaultThreadFactory(name, true), handlers);
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // Threads are compared.
  public boolean inEventLoop(Thread thread) {
    return thread == runner.get();
  }

  /**
   * Runs {@code calls} as a task of this loop, and then the loop, until {@code answered} is done or
   * the time is over. Returns false at once if another thread runs the loop. If that is the home
   * thread, the next try may succeed.
   */
  boolean tryRunHere(Runnable calls, Future<?> answered, long timeoutNs) {
    if (homeThread == null) {
      return false;
    }
    wanted = true;
    if (!runner.compareAndSet(null, Thread.currentThread())) {
      wakeup(false);
      return false;
    }
    try {
      Future<?> over = schedule(() -> {}, timeoutNs, TimeUnit.NANOSECONDS);
      calls.run();
      runAllTasks();
      while (!answered.isDone() && !over.isDone() && !isShuttingDown()) {
        super.runIo();
        runAllTasks();
      }
      over.cancel(false);
      return true;
    } finally {
      runner.set(null);
    }
  }

  @Override
  protected void run() {
    runner.set(Thread.currentThread());
    homeThread = Thread.currentThread();
    super.run();
  }

  /** The home thread is here between two tasks. */
  @Override
  protected int runIo() {
    if (wanted && !isShuttingDown()) {
      runner.set(null);
      do {
        wanted = false;
        LockSupport.parkNanos(REST_NS);
      } while ((wanted && !isShuttingDown()) || !runner.compareAndSet(null, homeThread));
    }
    return super.runIo();
  }
}
