package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * What lockd knows of snapshot points: the newest one of each replica set, and the sets that are
 * frozen while the next one is made. In a frozen set no session may write. Confined to the agent of
 * its table.
 */
final class SnapshotPoints {
  private final Map<Long, Long> newest = new HashMap<>();
  private Set<Long> frozen = Set.of();
  private boolean awaited;
  private long request;
  private long deadlineNs;

  /** The newest snapshot of the files of a set; 0 = none. */
  long newestOf(long set) {
    return newest.getOrDefault(set, 0L);
  }

  void cut(Collection<Long> sets, long snapshot) {
    sets.forEach(set -> newest.merge(set, snapshot, Math::max));
  }

  boolean isFrozen(long set) {
    return frozen.contains(set);
  }

  boolean isFreezing() {
    return !frozen.isEmpty();
  }

  void freeze(long newRequest, Collection<Long> sets, long newDeadlineNs) {
    Check.that(!isFreezing(), "frozen twice");
    frozen = Set.copyOf(sets);
    request = newRequest;
    deadlineNs = newDeadlineNs;
    awaited = true;
  }

  void thaw() {
    frozen = Set.of();
    awaited = false;
  }

  /** Whether the freeze is not complete yet, so that its request has no answer. */
  boolean isAwaited() {
    return awaited;
  }

  /** Returns the number of the request, to be answered now. */
  long takeRequest() {
    awaited = false;
    return request;
  }

  boolean isExpired(long nowNs) {
    return nowNs - deadlineNs >= 0;
  }
}
