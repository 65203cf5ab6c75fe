package io.lockstep.fs.calls;

import io.lockstep.core.Clock;
import io.lockstep.replication.session.Waits;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Blocks a thread while its call waits for the cluster, and gives the call up when its program no
 * longer needs the answer (I10). A call that is answered soon never looks at its program. Confined
 * to that thread, but for {@link #isWaiting}.
 */
public final class CallWait {
  /** The program whose call a thread serves. */
  public interface Program {
    /** Whether it is being killed, or cannot get an answer any more. May be slow. */
    boolean hasLeft();

    /** Whether that was true a moment ago. A dying program closes its files one after another. */
    default boolean hasJustLeft() {
      return false;
    }
  }

  /** The time between two looks at a program. */
  public static final long LOOK_NS = TimeUnit.MILLISECONDS.toNanos(500);

  private static final long STEP_NS = LOOK_NS / 2;
  private static final long BRIEF_NS = TimeUnit.MILLISECONDS.toNanos(10);

  private final Program program;
  private long lookedNs;
  private boolean left;

  /** See {@link Waits#giveUpIf}. */
  private @Nullable BooleanSupplier limit;

  private boolean limited;

  /** When the call last found that the cluster had not answered; null = never. */
  private volatile @Nullable Long unansweredNs;

  public CallWait(Program program) {
    this.program = program;
  }

  /** The thread begins its next call. */
  public void begin(long nowNs) {
    lookedNs = nowNs;
    left = false;
    if (unansweredNs != null) {
      unansweredNs = null;
    }
  }

  /** Whether the call waits for the cluster. A thread that hangs elsewhere does not. */
  public boolean isWaiting(long nowNs) {
    Long lastNs = unansweredNs;
    return lastNs != null && nowNs - lastNs < 2 * LOOK_NS;
  }

  boolean isGivenUp() {
    return left || limited;
  }

  void giveUpIf(@Nullable BooleanSupplier condition) {
    limit = condition;
    limited = false;
  }

  /** See {@link Waits#awaitCluster}. */
  boolean await(Waits waits, Clock clock, CompletableFuture<?> future, long timeoutNs) {
    boolean dying = left || program.hasJustLeft();
    long stepNs = Math.min(timeoutNs, dying ? BRIEF_NS : STEP_NS);
    if (waits.await(future, stepNs)) {
      return true;
    }
    long deadlineNs = clock.nowNs() + timeoutNs - stepNs;
    do {
      long nowNs = clock.nowNs();
      look(nowNs, dying);
      if (isGivenUp() || deadlineNs - nowNs <= 0) {
        return false;
      }
      stepNs = Math.min(deadlineNs - nowNs, STEP_NS);
    } while (!waits.await(future, stepNs));
    return true;
  }

  private void look(long nowNs, boolean dying) {
    unansweredNs = nowNs;
    limited = limit != null && limit.getAsBoolean();
    if (!left && (dying || nowNs - lookedNs >= LOOK_NS)) {
      lookedNs = nowNs;
      left = program.hasLeft();
    }
  }
}
