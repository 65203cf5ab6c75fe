package io.lockstep.lockd.posix;

import io.lockstep.core.Shares;
import io.lockstep.lockd.posix.InodeLocks.Wait;
import io.lockstep.lockd.posix.LockRequest.Holder;
import io.lockstep.lockd.posix.LockRequest.Place;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Knows what each owner waits for, and finds circles of owners. Confined to its table. */
final class LockWaits {
  private final Map<Place, InodeLocks> places;
  private final Map<Holder, Set<Wait>> waits = new LinkedHashMap<>();
  private final Shares<Long> bySession;

  /**
   * @param places those of the table, whose queues this class keeps
   * @param waitersMax of a lone session
   */
  LockWaits(Map<Place, InodeLocks> places, int waitersMax) {
    this.bySession = Shares.forLoneParty(waitersMax);
    this.places = places;
  }

  int size() {
    return (int) bySession.used();
  }

  boolean hasRoom(long session) {
    return bySession.room(session) > 0;
  }

  void add(Wait wait) {
    places.get(wait.request.place()).enqueue(wait);
    waits.computeIfAbsent(wait.request.holder(), _ -> new LinkedHashSet<>()).add(wait);
    bySession.take(wait.request.session(), 1);
  }

  void remove(Wait wait) {
    Set<Wait> ofHolder = waits.get(wait.request.holder());
    if (ofHolder != null && ofHolder.remove(wait)) {
      bySession.giveBack(wait.request.session(), 1);
      if (ofHolder.isEmpty()) {
        waits.remove(wait.request.holder());
      }
      places.get(wait.request.place()).dequeue(wait);
    }
  }

  List<Wait> all() {
    return waits.values().stream().flatMap(Set::stream).toList();
  }

  List<Wait> of(Holder holder) {
    return List.copyOf(waits.getOrDefault(holder, Set.of()));
  }

  Wait find(Holder holder, long operation) {
    for (Wait wait : waits.getOrDefault(holder, Set.of())) {
      if (wait.request.operation() == operation) {
        return wait;
      }
    }
    return null;
  }

  Wait findInSession(long session, long operation) {
    for (Holder holder : waits.keySet()) {
      Wait wait = holder.session() == session ? find(holder, operation) : null;
      if (wait != null) {
        return wait;
      }
    }
    return null;
  }

  /**
   * Whether a conflicting holder waits, directly or through others, for the owner that asks. Only a
   * new wait can close such a circle: an owner that is granted a lock no longer waits.
   */
  boolean closesCircle(InodeLocks there, LockRequest request) {
    Deque<Holder> next = new ArrayDeque<>(there.blockers(request));
    Set<Holder> seen = new HashSet<>(next);
    while (!next.isEmpty()) {
      Holder holder = next.poll();
      if (holder.equals(request.holder())) {
        return true;
      }
      for (Wait wait : waits.getOrDefault(holder, Set.of())) {
        for (Holder blocker : blockers(wait)) {
          if (seen.add(blocker)) {
            next.add(blocker);
          }
        }
      }
    }
    return false;
  }

  /** The holders that may block this wait for ever. */
  private List<Holder> blockers(Wait wait) {
    return wait.request.blocking()
        ? places.get(wait.request.place()).blockers(wait.request)
        : List.of();
  }
}
