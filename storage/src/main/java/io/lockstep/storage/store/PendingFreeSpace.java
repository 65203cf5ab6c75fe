package io.lockstep.storage.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Room;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Decides whether a change that does not fit on the disk waits for the room of deleted volumes
 * (P48). If it waits, its sender repeats it, and the next heartbeat asks for the room. Guarded by
 * its own lock.
 */
public final class PendingFreeSpace {
  /** Longer than a change of leader. Without a master, no room comes. */
  private static final long VALID_NS = TimeUnit.MINUTES.toNanos(1);

  /** Longer than the pause before a change is repeated. */
  private static final long REPEAT_NS = TimeUnit.SECONDS.toNanos(5);

  private record Wait(Room wanted, long sinceNs) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private Room supply = Room.NONE;

  @GuardedBy("lock")
  private Map<Long, Room> limits = Map.of();

  @GuardedBy("lock")
  private long toldNs;

  /** By set: the largest change that has waited lately. */
  @GuardedBy("lock")
  private final Map<Long, Wait> waits = new HashMap<>();

  @GuardedBy("lock")
  private Room awaited = Room.NONE;

  /**
   * Takes the answer to a heartbeat.
   *
   * @param coming what all deleted volumes together would free on this disk
   * @param bySet the largest change that this room would let succeed; absent = any
   */
  public void onTold(Room coming, Map<Long, Room> bySet, long nowNs) {
    synchronized (lock) {
      supply = coming;
      limits = bySet;
      toldNs = nowNs;
      waits.values().removeIf(wait -> nowNs - wait.sinceNs() >= REPEAT_NS);
    }
  }

  /** Whether the set as a whole could take this change, if deleted volumes ended. */
  boolean suits(long set, Room wanted, long nowNs) {
    synchronized (lock) {
      // The limit falls when the other members execute the change that waits here.
      Room before = waits.containsKey(set) ? waits.get(set).wanted() : Room.NONE;
      boolean suits = limits.getOrDefault(set, Room.UNLIMITED).max(before).covers(wanted);
      if (suits && !supply.isNone() && wanted.covers(before)) {
        waits.put(set, new Wait(wanted, nowNs));
      }
      return suits;
    }
  }

  /**
   * False if the change must fail.
   *
   * @param lacking what the disk has to gain before {@code wanted} fits
   */
  boolean tryAwait(Room wanted, Room lacking, long nowNs) {
    synchronized (lock) {
      if (supply.isNone() || nowNs - toldNs >= VALID_NS || !supply.covers(lacking)) {
        return false;
      }
      awaited = awaited.max(wanted);
      return true;
    }
  }

  /** The largest change that has waited since the last call. */
  Room takeAwaited() {
    synchronized (lock) {
      Room taken = awaited;
      awaited = Room.NONE;
      return taken;
    }
  }
}
