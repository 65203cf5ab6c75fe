package io.lockstep.fs.calls;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Guesses which requests have waited in the kernel before the mount saw them (I10). Only a mount
 * with a timeout needs that.
 *
 * <p>The kernel passes on one change of a directory or file at a time, and asks again for a page
 * whose read has failed. If each of these requests had the whole time of an operation, the fifth
 * program in a directory would wait for 150 s, deaf to signals. So a request counts as late from
 * its start if it follows one of the same inode that has just failed after a long wait. That ends
 * after 30 s: the requests may also come from a program that retries, and it needs the whole time
 * again.
 *
 * <p>Any thread may call this class.
 */
public final class KernelQueues {
  /** Also a write that has waited for its members until its lease ended. */
  private static final long LONG_WAIT_NS = TimeUnit.SECONDS.toNanos(5);

  private static final long GAP_MAX_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final long QUEUE_MAX_NS = TimeUnit.SECONDS.toNanos(30);

  /** When the first and the latest request of a queue failed. */
  private record Failures(long firstNs, long lastNs) {
    boolean goOnAt(long nowNs) {
      return nowNs - lastNs < GAP_MAX_NS && nowNs - firstNs < QUEUE_MAX_NS;
    }
  }

  private final Map<Long, Failures> byInode = new ConcurrentHashMap<>();

  /** Whether a request that arrives now counts as late. */
  public boolean isLate(long inode, long nowNs) {
    Failures failures = byInode.get(inode);
    return failures != null && failures.goOnAt(nowNs);
  }

  /**
   * Call this before the kernel has the answer, and sends the next request.
   *
   * @param late what {@link #isLate} said of this request
   */
  public void onFailed(long inode, boolean late, long startNs, long nowNs) {
    long waitedNs = nowNs - startNs;
    if (waitedNs >= LONG_WAIT_NS) {
      byInode.values().removeIf(failures -> nowNs - failures.firstNs() >= QUEUE_MAX_NS);
      byInode.put(inode, new Failures(nowNs, nowNs));
    } else if (late && waitedNs >= GAP_MAX_NS) {
      byInode.computeIfPresent(inode, (_, failures) -> new Failures(failures.firstNs(), nowNs));
    }
  }
}
