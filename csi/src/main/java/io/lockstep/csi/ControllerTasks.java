package io.lockstep.csi;

import io.grpc.StatusException;
import io.lockstep.core.IoReason;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Repeats the controller's own tasks on one thread. Guarded by its executor. */
final class ControllerTasks implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ControllerTasks.class);

  interface Task {
    void run() throws StatusException, Outcome, UserError, IOException;
  }

  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(task -> new Thread(task, "csi-controller-upkeep"));

  /** Runs the task now, and again after each pause, also if it has failed. */
  void repeat(String name, Duration pause, Task task) {
    thread.scheduleWithFixedDelay(
        () -> {
          try {
            task.run();
          } catch (StatusException | Outcome | UserError e) {
            LOG.warn("{} has failed: {}", name, e.getMessage());
          } catch (IOException e) {
            LOG.warn("{} has failed: {}", name, IoReason.withFile(e));
          }
        },
        0,
        pause.toSeconds(),
        TimeUnit.SECONDS);
  }

  @Override
  public void close() {
    thread.shutdown();
  }
}
