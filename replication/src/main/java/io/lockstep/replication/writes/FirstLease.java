package io.lockstep.replication.writes;

import io.lockstep.core.Outcome;
import io.lockstep.replication.session.MountSession;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The wait of a {@link NewFile} for its first lease (P18). Any other file has nothing to wait for.
 * Any thread may use it, but only the replication agent ends the wait.
 */
public final class FirstLease {
  private final MountSession session;
  private volatile @Nullable NewFile unleased;

  FirstLease(MountSession session) {
    this.session = session;
  }

  void expect(NewFile created) {
    unleased = created;
  }

  /** Whether this is a new file that has had no lease yet. */
  public boolean isAwaited() {
    return unleased != null;
  }

  /** Sends a new file to the master without delay. */
  void hurry() {
    NewFile created = unleased;
    if (created != null) {
      created.hurry().run();
    }
  }

  /** Waits until the file is like any other. */
  public void await() throws Outcome {
    NewFile created = unleased;
    if (created != null) {
      created.hurry().run();
      // A copy, because a caller that gives up fails the future for which it has waited.
      session.await(created.leased().copy());
    }
  }

  /** Runs the task when the file is like any other. Hurries nothing. */
  public void after(Runnable task) {
    NewFile created = unleased;
    if (created == null) {
      task.run();
    } else {
      CompletableFuture<?> _ = created.leased().thenRun(task);
    }
  }

  /** The buffer owns the lease, or its bytes are lost. */
  void end() {
    NewFile created = unleased;
    unleased = null;
    created.leased().complete(null);
  }
}
