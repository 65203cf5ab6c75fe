package io.lockstep.wire.netty;

import io.lockstep.core.Agent;
import io.lockstep.core.AgentThread.FailureHandler;
import io.lockstep.core.Clock;
import io.netty.channel.EventLoop;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * An {@link Agent} that runs on an event loop. It sends and receives over the connections of that
 * loop without waking another thread. Its tasks must never wait, because those connections would
 * wait, too. It ends with the loop. Guarded by its atomic counter.
 */
final class LoopAgent implements Agent {
  private final EventLoop loop;
  private final Clock clock;
  private final int inboxMax;
  private final FailureHandler failures;
  private final AtomicInteger waiting = new AtomicInteger();

  LoopAgent(EventLoop loop, Clock clock, int inboxMax, FailureHandler failures) {
    this.loop = loop;
    this.clock = clock;
    this.inboxMax = inboxMax;
    this.failures = failures;
  }

  @Override
  public boolean execute(Runnable task) {
    return waiting.get() < inboxMax && tryAdd(task);
  }

  @Override
  public void deliver(Runnable task) {
    tryAdd(task);
  }

  private boolean tryAdd(Runnable task) {
    waiting.incrementAndGet();
    try {
      loop.execute(() -> {
        waiting.decrementAndGet();
        run(task);
      });
      return true;
    } catch (RejectedExecutionException _) {
      return false;
    }
  }

  @Override
  public Timer schedule(long delayNs, Runnable task) {
    try {
      Future<?> timer = loop.schedule(() -> run(task), delayNs, TimeUnit.NANOSECONDS);
      return () -> timer.cancel(false);
    } catch (RejectedExecutionException _) {
      return () -> {};
    }
  }

  @Override
  public Clock clock() {
    return clock;
  }

  private void run(Runnable task) {
    try {
      task.run();
    } catch (Exception | Error e) {
      failures.onFailure(Thread.currentThread().getName(), e);
    }
  }
}
