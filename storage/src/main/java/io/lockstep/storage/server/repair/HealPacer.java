package io.lockstep.storage.server.repair;

import io.lockstep.storage.heal.HealScheduler;
import io.lockstep.storage.server.disk.DaemonContext;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Runs the steps of all heals of a daemon when {@link HealScheduler} allows them. Confined to the
 * control agent.
 */
public final class HealPacer {
  /** Well below the credit of the rate, so that no time is lost. */
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(25);

  private final DaemonContext context;
  private final HealScheduler turns;
  private final Set<Long> busyKin = new HashSet<>();
  private boolean scheduled;

  public HealPacer(DaemonContext context) {
    this.context = context;
    this.turns = new HealScheduler(context.healRate());
  }

  HealScheduler.Share join() {
    return turns.join();
  }

  /** For the healers, so that they repair an image and its clones one after another. */
  Set<Long> busyKin() {
    return busyKin;
  }

  void runDue() {
    for (Runnable step = turns.poll(context.nowNs());
        step != null;
        step = turns.poll(context.nowNs())) {
      step.run();
    }
    if (!scheduled && turns.hasWaiting()) {
      scheduled = true;
      context
          .control()
          .schedule(
              POLL_NS,
              () -> {
                scheduled = false;
                runDue();
              });
    }
  }
}
