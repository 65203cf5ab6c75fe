package io.lockstep.metadata.server.sets;

import io.lockstep.core.Room;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which deleted volumes give up their room on one filesystem, which several daemons may
 * share (P48). Room returns in the background, so it chooses no further one while the daemons
 * delete replicas. Confined to its caller.
 */
final class DeletedVolumeEviction {
  /** A filesystem may free blocks a while after the deletion, and a heartbeat must report that. */
  private static final long SETTLE_NS = TimeUnit.SECONDS.toNanos(3);

  /** A deletion that is stuck holds up further ones, and writes, only so long. */
  private static final long PAUSE_NS_MAX = TimeUnit.MINUTES.toNanos(1);

  private static final long PROMISE_NS_MAX = TimeUnit.MINUTES.toNanos(10);

  /**
   * From when to when the daemons were last seen to delete replicas.
   *
   * @param room the most that ended and waiting volumes have taken together since then
   */
  private record Deleting(long beganNs, long seenNs, Room room) {}

  /** By daemon: what its changes lack. */
  private final Map<UUID, Room> awaited = new HashMap<>();

  private @Nullable Deleting deleting;

  void onHeartbeat(UUID daemon, Room lacking, long nowNs) {
    awaited.put(daemon, lacking);
    if (deleting != null && nowNs - deleting.seenNs() >= SETTLE_NS) {
      deleting = null;
    }
  }

  /**
   * The room for which changes may wait.
   *
   * @param ofWaiting the room of the volumes that have not ended yet
   */
  Room supply(Room ofWaiting, long nowNs) {
    return isDeleting(PROMISE_NS_MAX, nowNs) ? ofWaiting.max(deleting.room()) : ofWaiting;
  }

  boolean isPaused(long nowNs) {
    return isDeleting(PAUSE_NS_MAX, nowNs);
  }

  private boolean isDeleting(long limitNs, long nowNs) {
    return deleting != null && nowNs - deleting.beganNs() < limitNs;
  }

  /**
   * The filesystem has a replica of a volume that has ended.
   *
   * @param room of all ended and waiting volumes
   */
  void onDeleting(Room room, long nowNs) {
    deleting =
        deleting == null
            ? new Deleting(nowNs, nowNs, room)
            : new Deleting(deleting.beganNs(), nowNs, deleting.room().max(room));
  }

  /**
   * Returns the volumes to end: none unless a change waits, and they free enough together.
   *
   * @param volumes in the order of their deletion
   * @param freed by the end of some of them
   */
  <V> List<V> onLook(
      List<V> volumes, Function<List<V>, Room> freed, Predicate<UUID> alive, long nowNs) {
    awaited.keySet().removeIf(alive.negate());
    Room lacking = awaited.values().stream().reduce(Room.NONE, Room::max);
    if (lacking.isNone() || isPaused(nowNs) || !freed.apply(volumes).covers(lacking)) {
      return List.of();
    }
    List<V> chosen = new ArrayList<>();
    Predicate<List<V>> enough =
        more -> freed.apply(Stream.concat(chosen.stream(), more.stream()).toList()).covers(lacking);
    for (List<V> older = volumes; !enough.test(List.of()); ) {
      int index = lastNeeded(older, enough);
      chosen.addFirst(older.get(index));
      older = older.subList(0, index);
    }
    awaited.clear();
    deleting = new Deleting(nowNs, nowNs, supply(freed.apply(volumes), nowNs));
    return chosen;
  }

  /**
   * The index of the first volume that is enough together with all older ones. Those may turn out
   * not to be needed beside it.
   *
   * @param enough holds for all the volumes together
   */
  static <V> int lastNeeded(List<V> volumes, Predicate<List<V>> enough) {
    int low = 0;
    int high = volumes.size() - 1;
    while (low < high) {
      int middle = (low + high) / 2;
      if (enough.test(volumes.subList(0, middle + 1))) {
        high = middle;
      } else {
        low = middle + 1;
      }
    }
    return low;
  }
}
