package io.lockstep.core;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;

/**
 * An {@link Agent} with a thread of its own and a bounded inbox.
 *
 * <p>If a task throws, the {@link FailureHandler} decides whether the agent continues or the
 * process stops (I11). {@link #close} runs the tasks in the inbox, drops the timers, and waits for
 * the thread until a deadline.
 *
 * <p>Guarded by its own lock.
 */
public final class AgentThread implements Agent, AutoCloseable {
  /** Decides what to do after a task has thrown. Called on the thread that has run it. */
  public interface FailureHandler {
    void onFailure(String agent, Throwable failure);

    /** Whether the process is about to halt. Its connections then only report why (I11). */
    default boolean isHalting() {
      return false;
    }
  }

  private static final long CLOSE_TIMEOUT_MS = 5_000;
  private static final int YIELDS_MAX = 3;

  private static final class Entry implements Timer, Comparable<Entry> {
    final long deadlineNs;
    final long order;
    private final Runnable task;
    private volatile boolean cancelled;

    Entry(long deadlineNs, long order, Runnable task) {
      this.deadlineNs = deadlineNs;
      this.order = order;
      this.task = task;
    }

    @Override
    public void cancel() {
      cancelled = true;
    }

    void run() {
      if (!cancelled) {
        task.run();
      }
    }

    @Override
    public int compareTo(Entry other) {
      int byTime = Long.compare(deadlineNs - other.deadlineNs, 0);
      return byTime != 0 ? byTime : Long.compare(order, other.order);
    }
  }

  private final String name;
  private final Clock clock;
  private final int inboxMax;
  private final FailureHandler failures;
  private final Thread thread;

  /** Whether a caller's task runs. Only a hint, so it is read without the lock. */
  private volatile boolean lent;

  private final ReentrantLock lock = new ReentrantLock();
  private final Condition work = lock.newCondition();

  @GuardedBy("lock")
  private final ArrayDeque<Runnable> inbox = new ArrayDeque<>();

  @GuardedBy("lock")
  private final PriorityQueue<Entry> timers = new PriorityQueue<>();

  @GuardedBy("lock")
  private long timerOrder;

  @GuardedBy("lock")
  private boolean closed;

  /** Whether a task runs, on the agent's thread or on a caller's. */
  @GuardedBy("lock")
  private boolean running = true;

  /** Whether the thread has woken during a caller's task. */
  @GuardedBy("lock")
  private boolean awaitsReturn;

  public AgentThread(String name, Clock clock, int inboxMax, FailureHandler failures) {
    this.name = name;
    this.clock = clock;
    this.inboxMax = inboxMax;
    this.failures = failures;
    this.thread = DaemonThreads.unstarted(name, this::loop);
  }

  /** Starts the thread and returns this. */
  public AgentThread start() {
    thread.start();
    return this;
  }

  @Override
  public boolean execute(Runnable task) {
    lock.lock();
    try {
      if (closed || inbox.size() >= inboxMax) {
        return false;
      }
      inbox.add(task);
      if (inbox.size() == 1) {
        work.signal();
      }
      return true;
    } finally {
      lock.unlock();
    }
  }

  @Override
  @SuppressWarnings("ThreadPriorityCheck") // Nothing depends on the yield but speed.
  public boolean tryRunHere(Runnable task) {
    // A loan ends within microseconds, unless its borrower has lost the core, often to this caller.
    // A refusal would wake the agent, and that makes the next callers fail, too.
    for (int i = 0; lent && i < YIELDS_MAX; i++) {
      Thread.yield();
    }
    if (!tryBorrow()) {
      return false;
    }
    lent = true;
    try {
      run(task);
    } finally {
      lent = false;
      giveBack();
    }
    return true;
  }

  private boolean tryBorrow() {
    lock.lock();
    try {
      if (running || closed || !inbox.isEmpty() || awaitsReturn) {
        return false;
      }
      running = true;
      return true;
    } finally {
      lock.unlock();
    }
  }

  private void giveBack() {
    lock.lock();
    try {
      running = false;
      if (awaitsReturn) {
        work.signal();
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public Timer schedule(long delayNs, Runnable task) {
    return addTimer(delayNs, task, () -> true);
  }

  @Override
  public void scheduleLazily(Runnable task, BooleanSupplier urgent) {
    addTimer(0, task, urgent);
  }

  private Timer addTimer(long delayNs, Runnable task, BooleanSupplier urgent) {
    lock.lock();
    try {
      long nowNs = clock.nowNs();
      Entry entry = new Entry(nowNs + delayNs, timerOrder++, task);
      if (!closed) {
        timers.add(entry);
        // The thread may be asleep behind a lazy timer that is due.
        boolean next = timers.peek() == entry || timers.peek().deadlineNs - nowNs <= 0;
        if (next && urgent.getAsBoolean()) {
          work.signal();
        }
      }
      return entry;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public Clock clock() {
    return clock;
  }

  /** Whether the caller is on this agent's thread. */
  public boolean isCurrent() {
    return Thread.currentThread() == thread;
  }

  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      timers.clear();
      work.signal();
    } finally {
      lock.unlock();
    }
    if (!isCurrent() && thread.isAlive()) {
      try {
        thread.join(CLOSE_TIMEOUT_MS);
      } catch (InterruptedException _) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void loop() {
    for (Runnable task = next(); task != null; task = next()) {
      run(task);
    }
  }

  private void run(Runnable task) {
    try {
      task.run();
    } catch (Exception | Error e) {
      failures.onFailure(name, e);
    }
  }

  /**
   * Waits for the next task that is due. Returns null once the agent is closed and its inbox empty.
   */
  private Runnable next() {
    lock.lock();
    try {
      while (true) {
        Entry timer = timers.peek();
        long waitNs = timer == null ? Long.MAX_VALUE : timer.deadlineNs - clock.nowNs();
        if (timer != null && waitNs <= 0) {
          timers.poll();
          return timer::run;
        }
        Runnable task = inbox.poll();
        if (task != null) {
          return task;
        }
        if (closed) {
          return null;
        }
        // Ends by a signal, by the next timer, or after a second at the latest.
        running = false;
        work.awaitNanos(Math.min(waitNs, TimeUnit.SECONDS.toNanos(1)));
        for (awaitsReturn = true; running; ) {
          work.awaitNanos(TimeUnit.SECONDS.toNanos(1));
        }
        awaitsReturn = false;
        running = true;
      }
    } catch (InterruptedException _) {
      throw Check.unreachable("nobody interrupts the agent %s", name);
    } finally {
      lock.unlock();
    }
  }
}
