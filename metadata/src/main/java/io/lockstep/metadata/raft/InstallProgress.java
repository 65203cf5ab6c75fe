package io.lockstep.metadata.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Check;
import io.lockstep.core.Clock;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.wire.message.InstallRow;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Says how far this master is with the install of another master's checkpoint: for the status, and
 * for readers that need the newest state. Guarded by its own lock.
 */
public final class InstallProgress {
  /** What the install does. In each state, readers get one whole generation. */
  public enum State {
    /** There is nothing to install: this master follows the log. */
    SERVING,
    /** A checkpoint is copied, checked and opened. The old generation serves. */
    APPLYING,
    /** The new generation is ready, and is about to replace the old one. */
    SWITCHING,
    /** The last attempt failed. The old generation serves until another attempt succeeds. */
    FAILED;

    private Set<State> next() {
      return switch (this) {
        case SERVING -> EnumSet.of(APPLYING);
        case APPLYING -> EnumSet.of(APPLYING, SWITCHING, FAILED, SERVING);
        case SWITCHING -> EnumSet.of(SERVING);
        case FAILED -> EnumSet.of(APPLYING, SERVING);
      };
    }
  }

  /**
   * The install at one moment. Immutable.
   *
   * @param sinceNs wall time at which this master stopped to be SERVING, or became so again
   * @param from address of the master from which the checkpoint comes; empty if SERVING
   * @param doneBytes how much of the checkpoint is here
   * @param totalBytes the size of the checkpoint; 0 = not known yet
   * @param reason why the last attempt failed; stays until the install is done
   */
  public record View(
      State state, long sinceNs, String from, long doneBytes, long totalBytes, String reason) {
    private View with(State next, String nextReason) {
      return new View(next, sinceNs, from, doneBytes, totalBytes, nextReason);
    }

    /** For people; null = there is nothing to install. */
    @Nullable InstallRow row() {
      return state == State.SERVING
          ? null
          : InstallRow.newBuilder()
              .setFrom(from)
              .setSinceMs(TimeUnit.NANOSECONDS.toMillis(sinceNs))
              .setDoneBytes(doneBytes)
              .setTotalBytes(totalBytes)
              .setFailure(reason)
              .build();
    }
  }

  private final Clock clock;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition serving = lock.newCondition();

  @GuardedBy("lock")
  private View view;

  InstallProgress(Clock clock) {
    this.clock = clock;
    this.view = served();
  }

  public View view() {
    lock.lock();
    try {
      return view;
    } finally {
      lock.unlock();
    }
  }

  /**
   * Waits until no install is under way. For readers that need the newest state; all others read
   * the old generation meanwhile.
   *
   * @throws Outcome BUSY after {@code timeoutNs}: the caller may retry, here or at another master
   */
  public void awaitServing(long timeoutNs) throws Outcome {
    long leftNs = timeoutNs;
    lock.lock();
    try {
      while (view.state != State.SERVING) {
        if (leftNs <= 0) {
          throw new Outcome(
              ErrorCode.BUSY, "this master is behind: it installs the state of " + view.from);
        }
        leftNs = serving.awaitNanos(leftNs);
      }
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new Outcome(ErrorCode.INTERRUPTED, "interrupted while this master installs a state");
    } finally {
      lock.unlock();
    }
  }

  /** An attempt begins. Returns false if the last one is being published. */
  boolean onBegin(String from) {
    lock.lock();
    try {
      if (view.state == State.SWITCHING) {
        return false;
      }
      long sinceNs = view.state == State.SERVING ? clock.wallTimeNs() : view.sinceNs;
      become(new View(State.APPLYING, sinceNs, from, 0, 0, view.reason));
      return true;
    } finally {
      lock.unlock();
    }
  }

  void onBytes(long doneBytes, long totalBytes) {
    lock.lock();
    try {
      view = new View(view.state, view.sinceNs, view.from, doneBytes, totalBytes, view.reason);
    } finally {
      lock.unlock();
    }
  }

  void onSwitching() {
    lock.lock();
    try {
      become(view.with(State.SWITCHING, view.reason));
    } finally {
      lock.unlock();
    }
  }

  void onFailed(String reason) {
    lock.lock();
    try {
      become(view.with(State.FAILED, reason));
    } finally {
      lock.unlock();
    }
  }

  /** The install is done, or there is nothing to install. */
  void onServing() {
    lock.lock();
    try {
      become(served());
      serving.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /** The log has brought what an install could not. */
  void onCaughtUp() {
    lock.lock();
    try {
      if (view.state == State.FAILED) {
        onServing();
      }
    } finally {
      lock.unlock();
    }
  }

  private View served() {
    return new View(State.SERVING, clock.wallTimeNs(), "", 0, 0, "");
  }

  @GuardedBy("lock")
  private void become(View next) {
    Check.that(view.state.next().contains(next.state), "install: %s -> %s", view.state, next.state);
    view = next;
  }
}
