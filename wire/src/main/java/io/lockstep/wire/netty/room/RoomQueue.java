package io.lockstep.wire.netty.room;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Shares;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Hands out the bytes of one pool, and lets those wait for which there is no room. The parties are
 * served in rotation, each up to its share, and the requests of one party in their order. Guarded
 * by its own monitor.
 */
public final class RoomQueue {
  /** One request for bytes. Its owner must end it, whether it was granted or not. */
  public static final class Turn {
    /** For what needs no room. */
    public static final Turn FREE = new Turn(null, "", 0, () -> {});

    private final @Nullable RoomQueue turns;
    private final String party;
    private final int bytes;
    private final Runnable onGranted;

    /** Written under the monitor of {@link #turns}. */
    private volatile boolean granted;

    private Turn(@Nullable RoomQueue turns, String party, int bytes, Runnable onGranted) {
      this.turns = turns;
      this.party = party;
      this.bytes = bytes;
      this.onGranted = onGranted;
      this.granted = turns == null;
    }

    public boolean isGranted() {
      return granted;
    }

    /** Gives the bytes back, or stops waiting for them. A second call does nothing. */
    public void end() {
      if (turns != null) {
        turns.end(this).forEach(next -> next.onGranted.run());
      }
    }
  }

  @GuardedBy("this")
  private final Shares<String> shares;

  /** The party that was served longest ago is first. No queue is empty. */
  @GuardedBy("this")
  private final Map<String, ArrayDeque<Turn>> waiting = new LinkedHashMap<>();

  public RoomQueue(long capacityBytes) {
    this.shares = new Shares<>(capacityBytes);
  }

  /**
   * Asks for bytes.
   *
   * @param onGranted runs on any thread if the turn is granted after it has had to wait
   */
  public Turn ask(String party, int bytes, Runnable onGranted) {
    Turn turn = new Turn(this, party, bytes, onGranted);
    enter(turn);
    return turn;
  }

  private synchronized void enter(Turn turn) {
    if (!waiting.containsKey(turn.party)
        && !isAnyStarving()
        && shares.tryTake(turn.party, turn.bytes)) {
      turn.granted = true;
    } else {
      waiting.computeIfAbsent(turn.party, _ -> new ArrayDeque<>()).add(turn);
    }
  }

  @GuardedBy("this")
  private boolean isAnyStarving() {
    return !waiting.isEmpty() && waiting.keySet().stream().anyMatch(this::holdsNothing);
  }

  private synchronized boolean holdsNothing(String party) {
    return shares.held(party) == 0;
  }

  /** Returns the turns that are granted now. */
  private synchronized List<Turn> end(Turn turn) {
    if (turn.granted) {
      turn.granted = false;
      shares.giveBack(turn.party, turn.bytes);
    } else {
      waiting.computeIfPresent(
          turn.party, (_, queue) -> queue.remove(turn) && queue.isEmpty() ? null : queue);
    }
    List<Turn> granted = new ArrayList<>(0);
    for (Turn next = takeNext(); next != null; next = takeNext()) {
      ArrayDeque<Turn> queue = waiting.remove(next.party);
      queue.remove();
      if (!queue.isEmpty()) {
        waiting.put(next.party, queue);
      }
      next.granted = true;
      granted.add(next);
    }
    return granted;
  }

  /** Nobody passes a party that holds nothing: smaller turns could keep it out for ever. */
  @GuardedBy("this")
  private @Nullable Turn takeNext() {
    for (ArrayDeque<Turn> queue : waiting.values()) {
      Turn first = queue.element();
      if (shares.tryTake(first.party, first.bytes)) {
        return first;
      }
      if (holdsNothing(first.party)) {
        break;
      }
    }
    return null;
  }

  public synchronized long usedBytes() {
    return shares.used();
  }

  public synchronized int waitingCount() {
    return waiting.values().stream().mapToInt(ArrayDeque::size).sum();
  }
}
