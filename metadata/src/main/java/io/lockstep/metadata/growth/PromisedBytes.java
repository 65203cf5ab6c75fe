package io.lockstep.metadata.growth;

import java.util.HashMap;
import java.util.Map;
import java.util.function.LongUnaryOperator;

/**
 * Counts new segments at their full size before their bytes arrive. Otherwise all that mkfs touches
 * in an image would land in one set. A promise is kept as its set grows, and expires, because a
 * sparse segment may never fill. Confined to its caller.
 */
public final class PromisedBytes {
  private static final long LIFE_NS = 600_000_000_000L;

  private record Promise(long expectedBytes, long madeNs) {}

  private final Map<Long, Promise> bySet = new HashMap<>();

  /**
   * @param heldBytes what the set has now
   */
  public void add(long set, long heldBytes, long segmentBytes, long nowNs) {
    bySet.put(set, new Promise(heldBytes + open(set, heldBytes) + segmentBytes, nowNs));
  }

  /** How many bytes are still to come to a set that has so many. */
  public long open(long set, long heldBytes) {
    Promise promise = bySet.get(set);
    return promise == null ? 0 : Math.max(0, promise.expectedBytes - heldBytes);
  }

  /** Whether the set has got a segment lately. */
  public boolean contains(long set) {
    return bySet.containsKey(set);
  }

  /**
   * @param heldBytes by set
   */
  public void onTick(LongUnaryOperator heldBytes, long nowNs) {
    bySet.values().removeIf(promise -> nowNs - promise.madeNs >= LIFE_NS);
    // A later deletion must not make a kept promise look open again.
    bySet.replaceAll((set, promise) ->
        heldBytes.applyAsLong(set) < promise.expectedBytes
            ? promise
            : new Promise(0, promise.madeNs));
  }
}
