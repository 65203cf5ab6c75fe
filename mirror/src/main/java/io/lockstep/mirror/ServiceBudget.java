package io.lockstep.mirror;

import io.lockstep.core.Outcome;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Divides the memory and the threads of one service evenly among the volumes that it is copying or
 * checking. So no volume waits for the first copy of another one. Any thread may call it.
 */
public final class ServiceBudget {
  /** A round, or a part of a check. */
  interface Work {
    void run() throws Outcome;
  }

  private static final long BYTES = 32 << 20;
  private static final int TASKS = 256;
  private static final int TASKS_OF_ONE_MAX = 64;

  private final AtomicInteger users = new AtomicInteger();

  /** The caller has a share while this work runs. */
  void use(Work work) throws Outcome {
    users.incrementAndGet();
    try {
      work.run();
    } finally {
      users.decrementAndGet();
    }
  }

  /** Whether one share has room for so many tasks, which together fetch so many bytes. */
  boolean allows(int tasks, long sizeBytes) {
    int shares = Math.max(1, users.get());
    return tasks <= Math.min(TASKS_OF_ONE_MAX, TASKS / shares) && sizeBytes <= BYTES / shares;
  }
}
