package io.lockstep.storage.server.relay;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Shares;
import io.lockstep.wire.Payload;
import io.lockstep.wire.StagedWrite;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The payloads that wait in a daemon's memory for their writes. It limits their number, not their
 * size, because a small payload may pin a large buffer. A payload keeps its place until its write
 * is answered. Each volume has a share of the places: a member that passes bytes on does not tell
 * their certificate. Guarded by its own monitor.
 */
final class StagedBytes {
  /** More memory adds no places, so that a simulated daemon is the same on every machine. */
  static final int COUNT_MAX = 40;

  static final long LIFE_NS = TimeUnit.SECONDS.toNanos(10);

  /**
   * Names one payload. Immutable.
   *
   * @param mount see {@link io.lockstep.wire.Lanes#client}
   */
  record Key(long mount, long set, long number) {}

  /** A payload in its place. Immutable. */
  record Kept(Payload payload, String volume, long deadlineNs) {}

  @GuardedBy("this")
  private final Shares<String> places;

  @GuardedBy("this")
  private final Map<Key, Kept> kept = new LinkedHashMap<>();

  /** How many writes of each mount have taken their payloads, and are not answered yet. */
  @GuardedBy("this")
  private final Map<Long, Integer> writing = new HashMap<>();

  StagedBytes(long capacity) {
    this.places = new Shares<>(Math.min(COUNT_MAX, capacity));
  }

  /**
   * Keeps a reference to the payload, unless there is no room or the key is in use. Never waits for
   * room: two chains in opposite directions would wait for each other.
   *
   * @param lowWater the same mount needs no payload with a lower number any more
   */
  synchronized boolean tryKeep(Key key, String volume, Payload payload, long lowWater, long nowNs) {
    dropIf((other, _) -> other.mount == key.mount && other.number < lowWater);
    long ofMount = kept.keySet().stream().filter(other -> other.mount == key.mount).count();
    if (ofMount >= StagedWrite.OF_MOUNT_MAX
        || kept.containsKey(key)
        || !places.tryTake(volume, 1)) {
      return false;
    }
    kept.put(key, new Kept(payload.retain(), volume, nowNs + LIFE_NS));
    return true;
  }

  /** How many places each mount should use, so that there are as many for one more. */
  synchronized int placesOfMount() {
    Set<Long> mounts = new HashSet<>(writing.keySet());
    kept.keySet().forEach(key -> mounts.add(key.mount));
    long even = places.capacity() * 7 / 8 / (mounts.size() + 1);
    return Math.clamp(even, 1, StagedWrite.OF_MOUNT_MAX);
  }

  /**
   * Removes a payload, which the caller must release. {@link #onWritten} must follow. Null if there
   * is none.
   */
  synchronized @Nullable Kept take(Key key) {
    Kept found = kept.remove(key);
    if (found != null) {
      writing.merge(key.mount, 1, Integer::sum);
    }
    return found;
  }

  /** Frees the place of a payload that was taken. */
  synchronized void onWritten(Key key, Kept taken) {
    writing.computeIfPresent(key.mount, (_, count) -> count == 1 ? null : count - 1);
    places.giveBack(taken.volume, 1);
  }

  synchronized void drop(Key key) {
    dropIf((other, _) -> other.equals(key));
  }

  synchronized void dropExpired(long nowNs) {
    dropIf((_, each) -> each.deadlineNs - nowNs <= 0);
  }

  synchronized void dropAll() {
    dropIf((_, _) -> true);
  }

  synchronized int count() {
    return kept.size();
  }

  @GuardedBy("this")
  private void dropIf(BiPredicate<Key, Kept> isUseless) {
    for (Iterator<Map.Entry<Key, Kept>> i = kept.entrySet().iterator(); i.hasNext(); ) {
      Map.Entry<Key, Kept> entry = i.next();
      if (isUseless.test(entry.getKey(), entry.getValue())) {
        entry.getValue().payload.release();
        places.giveBack(entry.getValue().volume, 1);
        i.remove();
      }
    }
  }
}
