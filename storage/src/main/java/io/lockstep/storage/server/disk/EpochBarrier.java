package io.lockstep.storage.server.disk;

import io.lockstep.core.ErrorCode;
import io.lockstep.storage.rows.DbBatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Runs a step on every disk agent, then continues. By then, every operation that was decided
 * before, under an older configuration, has been executed (P9). Guarded by its counter.
 */
public final class EpochBarrier {
  private EpochBarrier() {}

  /** Runs {@code onAgent} on each disk agent, then {@code onPassed} on the last of them. */
  public static void run(DaemonContext context, Consumer<DiskAgent> onAgent, Runnable onPassed) {
    AtomicInteger missing = new AtomicInteger(context.disks().size());
    for (DiskAgent disk : context.disks()) {
      disk.resume(
          new DiskOperation() {
            @Override
            public boolean onDecide(DiskAgent agent, DbBatch batch) {
              return true;
            }

            @Override
            public void onCommitted(DiskAgent agent) {
              pass(agent);
            }

            @Override
            public void onFailed(ErrorCode code, String message) {
              // The commit failed for the whole batch, so nothing decided in it is executed.
              pass(disk);
            }

            private void pass(DiskAgent agent) {
              onAgent.accept(agent);
              if (missing.decrementAndGet() == 0) {
                onPassed.run();
              }
            }
          });
    }
  }
}
