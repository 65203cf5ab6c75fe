package io.lockstep.lockd.posix;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.lockd.posix.FileLockEffect.Answer;
import io.lockstep.lockd.posix.FileLockEffect.Tell;
import io.lockstep.lockd.posix.LockRequest.Holder;
import io.lockstep.lockd.posix.LockRequest.Kind;
import io.lockstep.lockd.posix.LockRequest.Place;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * A simple model of the file lock table: an array of bytes for each owner and file, and lists that
 * are searched from end to end. Confined to its test.
 */
final class FileLockModel {
  static final int BYTES = 20;

  private static final FileLockLimits LIMITS = FileLockLimits.of(Times.DEFAULT);

  /** The last slot stands for all bytes after the others. */
  private static final int SLOTS = BYTES + 1;

  private record Slot(Place place, Holder holder) {}

  /** For each byte: 0 = not locked, 1 = shared, 2 = exclusive. */
  private final Map<Slot, int[]> bytes = new HashMap<>();

  private final List<LockRequest> waiting = new ArrayList<>();

  /** Requests that wait only for holders that may be closing the file, and until when they wait. */
  private final Map<LockRequest, Long> briefly = new HashMap<>();

  /** Owners that may be closing the file, and until when. */
  private final Map<Slot, Long> closing = new HashMap<>();

  private final Map<Long, TreeMap<Long, ErrorCode>> answered = new HashMap<>();
  private final Map<Long, Long> below = new HashMap<>();
  private List<FileLockEffect> effects = new ArrayList<>();

  List<FileLockEffect> request(LockRequest request, long nowNs) {
    effects = new ArrayList<>();
    ErrorCode before = before(request.session(), request.operation(), request.answeredBelow());
    if (before != null) {
      answer(request, before, false);
    } else if (waiting.stream().anyMatch(other -> isSame(other, request))) {
      answer(request, ErrorCode.OK, true);
    } else if (request.isLock()) {
      lock(request, nowNs);
    } else {
      settle(request, ErrorCode.OK);
      if (request.kind() == Kind.DROP) {
        for (LockRequest other : List.copyOf(waiting)) {
          if (other.holder().equals(request.holder()) && other.place().equals(request.place())) {
            waiting.remove(other);
            tell(other, other.blocking() ? ErrorCode.BAD_HANDLE : ErrorCode.WOULD_BLOCK);
          }
        }
      }
      fill(request, 0);
      regrant();
    }
    return effects;
  }

  private void lock(LockRequest request, long nowNs) {
    if (request.flock() && type(request, 0) != (request.writes() ? 2 : 1)) {
      fill(request, 0);
      regrant();
    }
    if (blockers(request).isEmpty()) {
      settle(request, ErrorCode.OK);
      fill(request, request.writes() ? 2 : 1);
      regrant();
    } else if (!request.blocking() && isHopeless(request)) {
      settle(request, ErrorCode.WOULD_BLOCK);
    } else if (!request.blocking()) {
      waiting.add(request);
      briefly.put(request, nowNs + LIMITS.patienceNs());
      answer(request, ErrorCode.OK, true);
    } else if (!request.flock() && reaches(blockers(request), request.holder(), new HashSet<>())) {
      settle(request, ErrorCode.DEADLOCK);
    } else {
      waiting.add(request);
      answer(request, ErrorCode.OK, true);
    }
  }

  private boolean reaches(Set<Holder> from, Holder goal, Set<Holder> seen) {
    for (Holder holder : from) {
      if (holder.equals(goal)) {
        return true;
      }
      if (seen.add(holder)) {
        for (LockRequest other : waiting) {
          if (other.blocking()
              && other.holder().equals(holder)
              && reaches(blockers(other), goal, seen)) {
            return true;
          }
        }
      }
    }
    return false;
  }

  /** Returns whether a holder that is not closing the file is in the way. */
  private boolean isHopeless(LockRequest request) {
    return blockers(request).stream()
        .anyMatch(holder -> !closing.containsKey(new Slot(request.place(), holder)));
  }

  void descriptorClosed(Place place, Holder holder, long nowNs) {
    int[] types = bytes.get(new Slot(place, holder));
    if (types != null && Arrays.stream(types).anyMatch(type -> type != 0)) {
      closing.put(new Slot(place, holder), nowNs + LIMITS.closingNs());
    }
  }

  List<FileLockEffect> tick(long nowNs) {
    effects = new ArrayList<>();
    closing.values().removeIf(untilNs -> untilNs <= nowNs);
    refuse(request -> isHopeless(request) || briefly.get(request) <= nowNs);
    return effects;
  }

  private void refuse(Predicate<LockRequest> which) {
    for (LockRequest request : List.copyOf(waiting)) {
      if (!request.blocking() && which.test(request)) {
        waiting.remove(request);
        tell(request, ErrorCode.WOULD_BLOCK);
      }
    }
  }

  List<FileLockEffect> cancel(long session, long operation, long answeredBelow) {
    effects = new ArrayList<>();
    ErrorCode code = before(session, operation, answeredBelow);
    if (code == null) {
      waiting.removeIf(other -> other.session() == session && other.operation() == operation);
      answered.get(session).put(operation, ErrorCode.INTERRUPTED);
      code = ErrorCode.INTERRUPTED;
    }
    effects.add(new Answer(session, operation, code, false));
    return effects;
  }

  List<FileLockEffect> end(long session) {
    effects = new ArrayList<>();
    waiting.removeIf(other -> other.session() == session);
    bytes.keySet().removeIf(slot -> slot.holder().session() == session);
    closing.keySet().removeIf(slot -> slot.holder().session() == session);
    answered.remove(session);
    below.remove(session);
    regrant();
    return effects;
  }

  private void regrant() {
    for (int i = 0; i < waiting.size(); i++) {
      LockRequest next = waiting.get(i);
      if (blockers(next).isEmpty()) {
        waiting.remove(i);
        fill(next, next.writes() ? 2 : 1);
        tell(next, ErrorCode.OK);
        i = -1;
      }
    }
    refuse(this::isHopeless);
  }

  private ErrorCode before(long session, long operation, long answeredBelow) {
    below.merge(session, answeredBelow, Math::max);
    TreeMap<Long, ErrorCode> mine = answered.computeIfAbsent(session, s -> new TreeMap<>());
    if (operation < below.get(session)) {
      return ErrorCode.ANSWERED_BEFORE;
    }
    return mine.get(operation);
  }

  private Set<Holder> blockers(LockRequest request) {
    Set<Holder> blockers = new HashSet<>();
    bytes.forEach((slot, types) -> {
      if (slot.place().equals(request.place()) && !slot.holder().equals(request.holder())) {
        for (int at = 0; at < SLOTS; at++) {
          boolean inside = at >= request.start() && at < request.end();
          if (inside && (types[at] == 2 || (types[at] == 1 && request.writes()))) {
            blockers.add(slot.holder());
          }
        }
      }
    });
    return blockers;
  }

  private void fill(LockRequest request, int type) {
    int[] types =
        bytes.computeIfAbsent(new Slot(request.place(), request.holder()), s -> new int[SLOTS]);
    boolean all = request.kind() == Kind.DROP || (request.flock() && type == 0);
    for (int at = 0; at < SLOTS; at++) {
      if (all || (at >= request.start() && at < request.end())) {
        types[at] = type;
      }
    }
    if (type != 0 || Arrays.stream(types).allMatch(it -> it == 0)) {
      closing.remove(new Slot(request.place(), request.holder()));
    }
  }

  private int type(LockRequest request, int at) {
    int[] types = bytes.get(new Slot(request.place(), request.holder()));
    return types == null ? 0 : types[at];
  }

  /** Returns the locks of each owner as the rows of a table should show them. */
  Map<String, String> held() {
    Map<String, String> all = new TreeMap<>();
    bytes.forEach((slot, types) -> {
      StringBuilder text = new StringBuilder();
      boolean any = false;
      for (int type : types) {
        text.append(".rW".charAt(type));
        any |= type != 0;
      }
      if (any) {
        all.put(slot.toString(), text.toString());
      }
    });
    return all;
  }

  /** Returns the locks of each owner as the rows of this table show them. */
  static Map<String, String> held(FileLockTable table) {
    Map<String, String> all = new TreeMap<>();
    for (FileLockTable.Row row : table.rows(Integer.MAX_VALUE, 0)) {
      if (!row.waiting()) {
        Place place = new Place(row.inode(), row.flock());
        Holder holder = new Holder(row.session(), row.flock(), row.owner());
        String key = new Slot(place, holder).toString();
        StringBuilder text = new StringBuilder(all.getOrDefault(key, ".".repeat(SLOTS)));
        for (long at = row.start(); at < Math.min(SLOTS, row.end()); at++) {
          if (text.charAt((int) at) != '.') {
            throw new AssertionError("byte " + at + " is in two pieces of " + key);
          }
          text.setCharAt((int) at, row.write() ? 'W' : 'r');
        }
        all.put(key, text.toString());
      }
    }
    return all;
  }

  int waiters() {
    return waiting.size();
  }

  /** Returns the waiting operations of a session. */
  List<Long> waiting(long session) {
    return waiting.stream()
        .filter(request -> request.session() == session)
        .map(LockRequest::operation)
        .toList();
  }

  private static boolean isSame(LockRequest one, LockRequest other) {
    return one.session() == other.session() && one.operation() == other.operation();
  }

  private void settle(LockRequest request, ErrorCode code) {
    answered.get(request.session()).put(request.operation(), code);
    answer(request, code, false);
  }

  private void answer(LockRequest request, ErrorCode code, boolean isWaiting) {
    effects.add(new Answer(request.session(), request.operation(), code, isWaiting));
  }

  private void tell(LockRequest request, ErrorCode code) {
    answered.get(request.session()).put(request.operation(), code);
    effects.add(new Tell(request.session(), request.operation(), code));
  }
}
