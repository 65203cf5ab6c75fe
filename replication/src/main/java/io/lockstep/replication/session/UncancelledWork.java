package io.lockstep.replication.session;

import io.lockstep.core.Outcome;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs work on the agent that goes on when its caller is killed. The next caller waits for such
 * work first, so that it cannot pile up during an outage (I10). Any thread may call it; its field
 * is volatile.
 */
public final class UncancelledWork {
  private final MountSession session;
  private volatile @Nullable CompletableFuture<?> left;

  public UncancelledWork(MountSession session) {
    this.session = session;
  }

  /** Blocks until the work has completed the future that it gets. */
  public <T> T await(Consumer<CompletableFuture<T>> work) throws Outcome {
    CompletableFuture<?> earlier = left;
    if (earlier != null) {
      session.await(earlier.copy());
    }
    CompletableFuture<T> done = new CompletableFuture<>();
    session.run(() -> work.accept(done));
    try {
      return session.await(done.copy());
    } finally {
      if (!done.isDone() && session.isHard()) {
        left = done;
      }
    }
  }
}
