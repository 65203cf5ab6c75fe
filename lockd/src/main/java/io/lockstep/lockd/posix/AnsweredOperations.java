package io.lockstep.lockd.posix;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Range;
import io.lockstep.core.RangeSet;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * Remembers the answers to the operations of each session, so that a repeated or delayed operation
 * is not executed twice. The client has received all answers below the low-water mark and never
 * repeats those operations. A request that waits for hours holds that mark down, so the client also
 * confirms ranges above it. Confined to its table.
 */
final class AnsweredOperations {
  /** How many unconfirmed answers are kept for one session. */
  static final int WINDOW_MAX = 16_384;

  /**
   * @param position in the order in which this table executes the operations of all sessions
   */
  private record Answered(ErrorCode code, long position) {}

  private static final class Session {
    final TreeMap<Long, Answered> answered = new TreeMap<>();
    long below;

    /** Operations above the mark whose answers the client has. */
    final RangeSet received = new RangeSet();

    boolean hasReceived(long operation) {
      return operation < received.end()
          && received.bytesWithin(new Range(operation, operation + 1)) > 0;
    }
  }

  private final Map<Long, Session> sessions = new HashMap<>();
  private long position;

  /** The earlier answer; ANSWERED_BEFORE for a late duplicate; null if the operation is new. */
  ErrorCode answered(long session, long operation, long answeredBelow) {
    Session known = sessions.computeIfAbsent(session, _ -> new Session());
    if (answeredBelow > known.below) {
      known.below = answeredBelow;
      known.answered.headMap(answeredBelow).clear();
      known.received.remove(new Range(0, answeredBelow));
    }
    Answered before = known.answered.get(operation);
    if (before != null) {
      return before.code;
    }
    if (operation < known.below || known.hasReceived(operation)) {
      return ErrorCode.ANSWERED_BEFORE;
    }
    return known.answered.size() >= WINDOW_MAX ? ErrorCode.BUSY : null;
  }

  /** Forgets the answers to the operations from {@code from} up to before {@code below}. */
  void onReceived(long session, long from, long below) {
    Session known = sessions.get(session);
    if (known != null
        && known.below < from
        && from < below
        && known.received.count() < WINDOW_MAX) {
      known.received.add(new Range(from, below));
      known.answered.subMap(from, below).clear();
    }
  }

  long newestPosition() {
    return position;
  }

  /** The next place in the order of execution. */
  long nextPosition() {
    position++;
    return position;
  }

  /** The place at which this operation was executed, or the newest place if it was not. */
  long position(long session, long operation) {
    Session known = sessions.get(session);
    Answered answered = known == null ? null : known.answered.get(operation);
    return answered == null ? position : answered.position;
  }

  void answer(long session, long operation, ErrorCode code) {
    sessions
        .computeIfAbsent(session, _ -> new Session())
        .answered
        .put(operation, new Answered(code, nextPosition()));
  }

  void forget(long session) {
    sessions.remove(session);
  }
}
