package io.lockstep.lockd.posix;

import io.lockstep.lockd.posix.LockRequest.Place;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;

/**
 * Remembers which ranges sessions have locked in this term, or found free. So a mount that returns
 * learns whether another one has used its locks meanwhile (P32). Times are positions of the table.
 * Confined to that table.
 */
final class LockUses {
  static final int USES_MAX = 32_768;

  private static final int ENDS_MAX = 16_384;
  private static final int GROUPS = 4_096;

  private record Use(long session, Place place, long start, long end, boolean write) {
    boolean conflictsWith(LockRequest lock) {
      return (write || lock.writes()) && start < lock.end() && lock.start() < end;
    }
  }

  /** When each was last seen. The oldest is first. */
  private final Map<Use, Long> uses = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);

  /** By group of files: uses before this position may be forgotten. */
  private final long[] completeFrom = new long[GROUPS];

  /** By ended session: from when on others could get its locks. */
  private final Map<Long, Long> ends = new LinkedHashMap<>();

  /** The sessions from before this term whose locks it has never known. */
  private final Set<Long> unreported = new HashSet<>();

  void onStarted(Collection<Long> sessions) {
    unreported.addAll(sessions);
  }

  void onReported(long session) {
    unreported.remove(session);
  }

  void onEnded(long session, long position) {
    ends.putIfAbsent(session, unreported.remove(session) ? 0 : position);
    if (ends.size() > ENDS_MAX) {
      ends.remove(ends.keySet().iterator().next());
    }
  }

  /** Empty unless this term has seen the session end. */
  OptionalLong endOf(long session) {
    return ends.containsKey(session) ? OptionalLong.of(ends.get(session)) : OptionalLong.empty();
  }

  void onUsed(LockRequest lock, long position) {
    add(new Use(lock.session(), lock.place(), lock.start(), lock.end(), lock.writes()), position);
  }

  /** The session may now lock any part of the file, unseen. */
  void onDelegated(LockRequest lock, long position) {
    add(new Use(lock.session(), lock.place(), 0, Long.MAX_VALUE, true), position);
  }

  private void add(Use use, long position) {
    uses.put(use, position);
    if (uses.size() > USES_MAX) {
      Use oldest = uses.keySet().iterator().next();
      completeFrom[groupOf(oldest.place)] = uses.remove(oldest) + 1;
    }
  }

  private static int groupOf(Place place) {
    return Math.floorMod(place.inode(), GROUPS);
  }

  /**
   * The locks with which a use by another mount may conflict.
   *
   * @param since empty = a time before this term, so all may
   * @param own the sessions of the mount that asks
   */
  List<LockRequest> contested(List<LockRequest> locks, OptionalLong since, Set<Long> own) {
    if (since.isEmpty() || locks.isEmpty()) {
      return locks;
    }
    long from = since.getAsLong();
    Map<Place, List<Use>> foreign = new HashMap<>();
    locks.forEach(lock -> foreign.put(lock.place(), new ArrayList<>()));
    uses.forEach((use, position) -> {
      if (position >= from && foreign.containsKey(use.place) && !own.contains(use.session)) {
        foreign.get(use.place).add(use);
      }
    });
    return locks.stream()
        .filter(lock ->
            from < completeFrom[groupOf(lock.place())]
                || foreign.get(lock.place()).stream().anyMatch(use -> use.conflictsWith(lock)))
        .toList();
  }
}
