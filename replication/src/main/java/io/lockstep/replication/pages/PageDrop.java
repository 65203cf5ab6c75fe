package io.lockstep.replication.pages;

import io.lockstep.core.Agent;
import io.lockstep.core.RetryPause;
import io.lockstep.replication.session.MountSession;
import java.util.concurrent.TimeUnit;

/**
 * Makes the kernel drop its pages of one file, once.
 *
 * <p>The kernel waits for pages that are being read or written. Pages of requests that wait for the
 * next lease are spared, because this lease has to be released first. If such a request arrives
 * later, the kernel is asked again, without its pages. It is also asked again after a while,
 * because it may not have been asked at all. An attempt that is stuck ends when the request is
 * answered, and does no harm.
 *
 * <p>Dirty pages of a shared mapping are not dropped before the kernel has written them back, which
 * it can do only under the next lease. More time does not help then.
 *
 * <p>Confined to the replication agent.
 */
final class PageDrop {
  /** Doubles with each attempt, to keep attempts few: each may block a thread in the kernel. */
  private static final long PATIENCE_NS = TimeUnit.MILLISECONDS.toNanos(5);

  /** After this time, the drop gives up if more time does not help. */
  private static final long FUTILE_NS = TimeUnit.SECONDS.toNanos(1);

  private static final long PATIENCE_MAX_NS = TimeUnit.MILLISECONDS.toNanos(160);
  private static final long AGAIN_NS = TimeUnit.MILLISECONDS.toNanos(250);

  /** Tells the kernel, as {@link CacheDropper} does. */
  interface Attempt {
    void drop(WaitingRequests waiting, Runnable dropped);
  }

  private final MountSession session;
  private final CoherenceRules rules;
  private final Waiters waiters;
  private final Attempt kernel;
  private final Runnable dropped;
  private final Runnable late;
  private final RetryPause patience = new RetryPause(PATIENCE_NS, PATIENCE_MAX_NS);
  private WaitingRequests spared = WaitingRequests.NONE;

  /** The requests that waited at the last look. */
  private WaitingRequests seen = WaitingRequests.NONE;

  private long beganNs;
  private long toldNs;
  private Agent.Timer deadline;
  private Agent.Timer retry;
  private boolean ended;

  /**
   * @param dropped runs when the pages are gone
   * @param late runs instead if they are not gone at the timeout of {@link #begin}, or cannot be
   *     dropped
   */
  PageDrop(
      MountSession session,
      CoherenceRules rules,
      Waiters waiters,
      Attempt kernel,
      Runnable dropped,
      Runnable late) {
    this.session = session;
    this.rules = rules;
    this.waiters = waiters;
    this.kernel = kernel;
    this.dropped = dropped;
    this.late = late;
  }

  void begin(long timeoutNs) {
    beganNs = session.nowNs();
    deadline = session.schedule(timeoutNs, () -> end(late));
    attempt(waiters.snapshot());
  }

  private void attempt(WaitingRequests waiting) {
    spared = waiting;
    seen = waiting;
    toldNs = session.nowNs();
    retry = session.schedule(patience.nextNs(), this::retry);
    WaitingRequests told = rules.spared(waiting);
    kernel.drop(told, () -> session.run(() -> end(dropped)));
  }

  private void retry() {
    if (ended) {
      return;
    }
    WaitingRequests now = waiters.snapshot();
    if (session.nowNs() - beganNs >= FUTILE_NS && now.hasMappedPages()) {
      // The kernel writes back page by page. Each page waits for the next lease and blocks a
      // thread.
      end(late);
      return;
    }
    boolean settled = !now.hasOthersThan(seen);
    seen = now;
    boolean others = now.hasOthersThan(spared);
    boolean again = session.nowNs() - toldNs >= AGAIN_NS;
    if (rules.mustTellAgain(others, settled, again)) {
      attempt(now);
    } else {
      retry = session.schedule(PATIENCE_NS, this::retry);
    }
  }

  private void end(Runnable then) {
    if (!ended) {
      ended = true;
      deadline.cancel();
      retry.cancel();
      then.run();
    }
  }
}
