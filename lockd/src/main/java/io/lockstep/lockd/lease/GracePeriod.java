package io.lockstep.lockd.lease;

import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.function.LongPredicate;

/**
 * The beginning of a term, in which sessions report what they hold from an earlier lockd (P5). It
 * is over when all have reported, or when its time has passed and no session is awaited any longer.
 * Leases and file locks are reported apart, so each of their tables has its own.
 *
 * <p>Confined to the agent of its table.
 */
public final class GracePeriod {
  /** Sessions from before this term that have not reported all that they hold. */
  private final Set<Long> untold = new LinkedHashSet<>();

  private long endNs;
  private LongPredicate awaited = _ -> false;

  public void begin(Collection<Long> sessions, long newEndNs) {
    untold.addAll(sessions);
    endNs = newEndNs;
  }

  /** Sets for which sessions it goes on after its time, until they report or end. */
  public void awaitReports(LongPredicate sessions) {
    awaited = sessions;
  }

  /** Whether this session has yet to report, and still may. */
  public boolean expects(long session) {
    return untold.contains(session);
  }

  /** The session has reported all that it holds, or has ended. */
  public void forget(long session) {
    untold.remove(session);
  }

  /** The successor owes the report that the session has not made (P17). */
  public void onReplaced(long session, long successor) {
    if (untold.contains(session)) {
      untold.add(successor);
    }
  }

  /** Returns whether it is over. No report is expected from then on. */
  public boolean tryEnd(long nowNs) {
    // The predicate also acts on its session, so it must see each of them.
    boolean over =
        untold.isEmpty()
            || (nowNs - endNs >= 0 && untold.stream().filter(awaited::test).count() == 0);
    if (over) {
      untold.clear();
    }
    return over;
  }
}
