package io.lockstep.lockd.posix;

import io.lockstep.core.LockedRanges;
import io.lockstep.core.LockedRanges.Piece;
import io.lockstep.lockd.posix.LockRequest.Holder;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The locks of one kind on one file: which owner holds which bytes, and the waiting requests in
 * order. A request that conflicts with no held lock is granted at once, even if others are waiting.
 * Confined to its table.
 */
final class InodeLocks {
  /** A waiting request. */
  static final class Wait {
    final LockRequest request;
    final long sinceNs;
    long deadlineNs;

    /** When it began, or was last seen to be in no circle. */
    long outsideCircleNs;

    Wait(LockRequest request, long sinceNs, long deadlineNs) {
      this.request = request;
      this.sinceNs = sinceNs;
      this.outsideCircleNs = sinceNs;
      this.deadlineNs = deadlineNs;
    }
  }

  private final Map<Holder, LockedRanges> held = new LinkedHashMap<>(2);
  private final Set<Wait> queue = new LinkedHashSet<>();

  /** Holders that may have closed their file, and until when the table assumes so. */
  private final Map<Holder, Long> closing = new HashMap<>();

  boolean isEmpty() {
    return held.isEmpty() && queue.isEmpty();
  }

  Map<Holder, LockedRanges> held() {
    return held;
  }

  Collection<Wait> queue() {
    return queue;
  }

  void enqueue(Wait wait) {
    queue.add(wait);
  }

  void dequeue(Wait wait) {
    queue.remove(wait);
  }

  /** How many ranges this holder has locked. */
  int size(Holder holder) {
    LockedRanges ranges = held.get(holder);
    return ranges == null ? 0 : ranges.size();
  }

  /** The first lock of another holder that conflicts with the request, or null. */
  Conflict conflict(LockRequest request) {
    for (Map.Entry<Holder, LockedRanges> entry : held.entrySet()) {
      if (!entry.getKey().equals(request.holder())) {
        for (Piece piece : entry.getValue().overlapping(request.start(), request.end())) {
          if (piece.write() || request.writes()) {
            return new Conflict(entry.getKey(), piece);
          }
        }
      }
    }
    return null;
  }

  /** A lock that conflicts with a request. */
  record Conflict(Holder holder, Piece piece) {}

  /** All holders whose locks conflict with the request. */
  List<Holder> blockers(LockRequest request) {
    List<Holder> blockers = new ArrayList<>();
    held.forEach((holder, ranges) -> {
      boolean blocks =
          !holder.equals(request.holder())
              && ranges.overlapping(request.start(), request.end()).stream()
                  .anyMatch(piece -> piece.write() || request.writes());
      if (blocks) {
        blockers.add(holder);
      }
    });
    return blockers;
  }

  /** This holder may have closed its file. */
  void setClosing(Holder holder, long untilNs) {
    if (held.containsKey(holder)) {
      closing.put(holder, untilNs);
    }
  }

  /** Whether any holder may still be closing its file. */
  boolean isAnyClosing(long nowNs) {
    closing.values().removeIf(untilNs -> nowNs - untilNs >= 0);
    return !closing.isEmpty();
  }

  /** Whether all conflicting locks may be over, because their holders may have closed the file. */
  boolean isMaybeFree(LockRequest request) {
    return closing.keySet().containsAll(blockers(request));
  }

  /** Non-blocking requests in the queue that conflict with a holder that is not closing. */
  List<Wait> refused() {
    return queue.stream()
        .filter(wait -> !wait.request.blocking() && !isMaybeFree(wait.request))
        .toList();
  }

  void lock(LockRequest request) {
    closing.remove(request.holder());
    held.computeIfAbsent(request.holder(), _ -> new LockedRanges()).set(request.piece());
  }

  void unlock(Holder holder, long start, long end) {
    LockedRanges ranges = held.get(holder);
    if (ranges != null) {
      ranges.clear(start, end);
      if (ranges.isEmpty()) {
        held.remove(holder);
        closing.remove(holder);
      }
    }
  }

  /** Whether the holder already has a lock of the requested kind on the whole range. */
  boolean has(LockRequest request) {
    return spans(request.holder(), request, piece -> piece.write() == request.writes());
  }

  /** Whether that holder has the requested lock, or a stronger one, on the whole range. */
  boolean covers(Holder holder, LockRequest request) {
    return spans(holder, request, piece -> piece.write() || !request.writes());
  }

  boolean isHeldBy(long session) {
    return held.keySet().stream().anyMatch(holder -> holder.session() == session);
  }

  /** Whether no other session holds a lock, and nobody waits. */
  boolean isUsedOnlyBy(long session) {
    return queue.isEmpty() && held.keySet().stream().allMatch(it -> it.session() == session);
  }

  private boolean spans(Holder holder, LockRequest request, Predicate<Piece> counts) {
    LockedRanges ranges = held.get(holder);
    long at = request.start();
    if (ranges != null) {
      for (Piece piece : ranges.overlapping(request.start(), request.end())) {
        if (piece.start() <= at && counts.test(piece)) {
          at = piece.end();
        }
      }
    }
    return at >= request.end();
  }

  /** The first waiting request that conflicts with no held lock, or null. */
  Wait firstFree() {
    for (Wait wait : queue) {
      if (conflict(wait.request) == null) {
        return wait;
      }
    }
    return null;
  }
}
