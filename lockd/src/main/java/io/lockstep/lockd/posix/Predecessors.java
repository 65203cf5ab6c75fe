package io.lockstep.lockd.posix;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/**
 * Knows the ended sessions whose file locks wait for the report of a successor (P17). A successor
 * has several predecessors if the one before it died before it had reported. Confined to its table.
 */
final class Predecessors {
  private final Map<Long, Set<Long>> bySuccessor = new HashMap<>();

  /**
   * @param holdsLocks whether the replaced session holds any
   */
  void onReplaced(long session, long successor, boolean holdsLocks) {
    Set<Long> all = new TreeSet<>(take(session));
    all.addAll(take(successor));
    if (holdsLocks) {
      all.add(session);
    }
    if (!all.isEmpty()) {
      bySuccessor.put(successor, all);
    }
  }

  /** Whether locks wait for the report of this session. */
  boolean await(long successor) {
    return bySuccessor.containsKey(successor);
  }

  /** Whether the same owner in a predecessor holds the reported lock, or a stronger one. */
  boolean hold(InodeLocks there, LockRequest reported) {
    return bySuccessor.getOrDefault(reported.session(), Set.of()).stream()
        .anyMatch(session ->
            there.covers(
                new LockRequest.Holder(session, reported.flock(), reported.owner()), reported));
  }

  /** Returns the predecessors of a session, and forgets them. */
  Set<Long> take(long successor) {
    return Objects.requireNonNullElse(bySuccessor.remove(successor), Set.of());
  }
}
