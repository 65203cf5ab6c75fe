package io.lockstep.replication.leases;

import io.lockstep.core.Agent;
import io.lockstep.replication.session.MountSession;
import java.util.Comparator;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides when the lease of one file has been unused for long enough. A reader's lease is then kept
 * until it is recalled, or until {@link #sweep} ends it (P20).
 *
 * <p>Confined to the replication agent, but for what says otherwise.
 */
public final class IdleLease {
  /** A kept file takes up to 8 KiB with its name, so all of them fill a third of the heap. */
  private static final int HEAP_BYTES_PER_LEASE = 24 << 10;

  /** A new lockd must hear of all leases within its grace period. These take 256 round trips. */
  private static final int REPORTED_MAX = 1 << 17;

  private final MountSession session;

  /** When a caller's thread last read under the lease. The eager lock does not see such reads. */
  private volatile long lastReadNs;

  private Agent.@Nullable Timer timer;
  private BooleanSupplier mayKeep;

  /** Ends the lease; null unless it is idle. */
  private @Nullable Runnable ending;

  /** Whether it is kept beyond its time. */
  private boolean overdue;

  private long idleSinceNs;

  IdleLease(MountSession session) {
    this.session = session;
    this.lastReadNs = session.nowNs();
  }

  /** By any thread. How many leases a mount with this heap keeps at most. */
  public static int keptMax(long heapBytes) {
    return (int) Math.min(REPORTED_MAX, heapBytes / HEAP_BYTES_PER_LEASE);
  }

  /** By any thread. */
  void onRead() {
    lastReadNs = session.nowNs();
  }

  /** The lease has no owner any more. {@code end} runs unless the result is cancelled before. */
  Agent.Timer begin(BooleanSupplier keeps, Runnable end) {
    mayKeep = keeps;
    ending = end;
    idleSinceNs = session.nowNs();
    timer = session.schedule(session.options().leaseIdleNs(), this::onTimer);
    return this::cancel;
  }

  private void cancel() {
    if (timer != null) {
      timer.cancel();
    }
    timer = null;
    ending = null;
    overdue = false;
  }

  private void onTimer() {
    timer = null;
    long leftNs = lastReadNs + session.options().leaseIdleNs() - session.nowNs();
    if (leftNs > 0) {
      timer = session.schedule(leftNs, this::onTimer);
    } else if (session.options().keepsLeases()
        && session.leaseBudget() > 0
        && mayKeep.getAsBoolean()) {
      overdue = true;
    } else {
      end();
    }
  }

  public boolean isKept() {
    return overdue;
  }

  /**
   * Ends the kept leases that may no longer stay, and the least recently read ones beyond the
   * budget.
   *
   * @param held all leases of a mount
   */
  public static void sweep(List<IdleLease> held, int budget) {
    record Kept(IdleLease lease, long readNs) {}
    held.stream()
        .filter(each -> each.isKept() && !each.mayKeep.getAsBoolean())
        .forEach(IdleLease::end);
    if (held.size() > budget) {
      held.stream()
          .filter(IdleLease::isKept)
          .map(each -> new Kept(each, each.lastReadNs))
          .sorted(Comparator.comparingLong(Kept::readNs))
          .limit(held.size() - budget)
          .forEach(oldest -> oldest.lease.end());
    }
  }

  /**
   * Ends the least recently used idle leases beyond this count, even before their time.
   *
   * @param held all leases of a mount
   */
  public static void endBeyond(List<IdleLease> held, long count) {
    record Idle(IdleLease lease, long usedNs) {}
    if (held.size() > count) {
      held.stream()
          .filter(each -> each.ending != null)
          .map(each -> new Idle(each, Math.max(each.lastReadNs, each.idleSinceNs)))
          .sorted(Comparator.comparingLong(Idle::usedNs))
          .limit(held.size() - count)
          .forEach(oldest -> oldest.lease.end());
    }
  }

  private void end() {
    Runnable end = ending;
    cancel();
    if (end != null) {
      end.run();
    }
  }
}
