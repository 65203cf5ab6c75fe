package io.lockstep.replication.members;

import io.lockstep.core.ErrorCode;
import io.lockstep.wire.Lanes;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.stream.Stream;

/**
 * Chooses among the {@link Lanes} to one storage daemon. Large calls share a lane, and a small call
 * takes the first lane that has no large one. So a mount without streams uses only lane 0.
 *
 * <p>The changes of one object never pass each other (P11): while one may be on its way, the next
 * takes the same lane. Otherwise a crash could leave a gap in a log, or old bytes replace new ones.
 *
 * <p>Guarded by its own monitor.
 */
final class LaneTable {
  /** In place of an inode: the call may pass any other. */
  static final long UNORDERED = 0;

  /** The place of a call. Later tickets have higher numbers. */
  record Ticket(int lane, long inode, boolean large, long number) {}

  /** The changes of an object that may be on their way. */
  private record Changes(int lane, int count) {}

  private final int[] largeCalls = new int[Lanes.LENT];
  private final Map<Long, Changes> changes = new HashMap<>();

  /**
   * For each lane, by inode: the newest ticket when a change last failed. The failed changes of an
   * object count as one in {@link #changes}.
   */
  private final List<HashMap<Long, Long>> failed =
      Stream.generate(HashMap<Long, Long>::new).limit(Lanes.LENT).toList();

  private long lastNumber;
  private int highestUsed;

  /**
   * Places a call, which must be followed by {@link #onEnded}.
   *
   * @param tryOpen whether a lane is connected. A call does not wait for that: on a full link, the
   *     attempt may fail, and the daemon would be blamed. A large call asks too, to prepare the
   *     lane
   */
  Ticket enter(long inode, boolean large, IntPredicate tryOpen) {
    int free = freeLane();
    return place(inode, large, free == 0 || tryOpen.test(free) ? free : 0);
  }

  private synchronized int freeLane() {
    for (int lane = 0; lane < Lanes.LENT; lane++) {
      if (largeCalls[lane] == 0) {
        return lane;
      }
    }
    return 0;
  }

  private synchronized Ticket place(long inode, boolean large, int free) {
    Changes earlier = changes.get(inode);
    int wanted = large ? busiestLane() : free;
    int lane = earlier == null ? wanted : earlier.lane;
    if (inode != UNORDERED) {
      changes.put(inode, new Changes(lane, earlier == null ? 1 : earlier.count + 1));
    }
    largeCalls[lane] += large ? 1 : 0;
    highestUsed = Math.max(highestUsed, lane);
    return new Ticket(lane, inode, large, ++lastNumber);
  }

  private int busiestLane() {
    int busiest = 0;
    for (int lane = 1; lane < Lanes.LENT; lane++) {
      busiest = largeCalls[lane] > largeCalls[busiest] ? lane : busiest;
    }
    return busiest;
  }

  /** A failed change may still arrive, until a later call in its lane has succeeded. */
  synchronized void onEnded(Ticket ticket, ErrorCode code) {
    largeCalls[ticket.lane] -= ticket.large ? 1 : 0;
    Map<Long, Long> ofLane = failed.get(ticket.lane);
    if (!code.isOk()) {
      if (ticket.inode != UNORDERED && ofLane.put(ticket.inode, lastNumber) != null) {
        leave(ticket.inode);
      }
      return;
    }
    leave(ticket.inode);
    for (Iterator<Map.Entry<Long, Long>> i = ofLane.entrySet().iterator(); i.hasNext(); ) {
      Map.Entry<Long, Long> failure = i.next();
      if (failure.getValue() < ticket.number) {
        leave(failure.getKey());
        i.remove();
      }
    }
  }

  private void leave(long inode) {
    changes.computeIfPresent(
        inode, (_, open) -> open.count == 1 ? null : new Changes(open.lane, open.count - 1));
  }

  synchronized int highestUsed() {
    return highestUsed;
  }

  /** Whether no change may be on its way. */
  synchronized boolean isIdle() {
    return changes.isEmpty();
  }
}
