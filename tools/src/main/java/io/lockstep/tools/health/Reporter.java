package io.lockstep.tools.health;

import io.lockstep.wire.message.DownReason;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Tells the masters how this process is. Any thread may call it. */
public interface Reporter {
  long ANSWER_NS = TimeUnit.SECONDS.toNanos(3);

  /** Reads from the disk what later reports need. It may block. */
  void refresh();

  /**
   * Sends a report, without waiting and without touching the disk.
   *
   * @param down null = the process works
   * @return false if it should be repeated
   */
  CompletableFuture<Boolean> report(@Nullable DownReason down);

  /**
   * Whether the cluster would go on without this process, but waits for it while its disk hangs.
   */
  default boolean isInTheWay() {
    return false;
  }
}
