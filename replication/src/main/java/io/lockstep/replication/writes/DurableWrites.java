package io.lockstep.replication.writes;

import java.util.Map;
import java.util.TreeMap;

/**
 * Tracks which writes of one file are durable.
 *
 * <p>A write that all members have received may still be only in their memory. If the replica set
 * closes, and opens again with none of these members in step (P3), the write may be lost. A sync of
 * the present members would then return OK without having written it.
 *
 * <p>Confined to the replication agent, but for {@link #unsyncedEpoch}.
 */
final class DurableWrites {
  private long done;
  private long synced;
  private long timesSynced;
  private long leftToSettling;

  /** For each epoch: the newest write that was done at it and may not be durable. */
  private final TreeMap<Long, Long> unsynced = new TreeMap<>();

  private volatile long unsyncedEpoch;

  private boolean syncedSinceGrant;

  /** A lease was granted. What other sessions wrote before may not be durable yet. */
  void onGranted() {
    syncedSinceGrant = false;
  }

  /** All members of that epoch have received a write. */
  void onWritten(long epoch) {
    done++;
    unsynced.merge(epoch, done, Math::max);
    publish();
  }

  /**
   * All members have received a write and have synced it before they answered, with all writes that
   * were done before it was sent. Writes that were done meanwhile may have reached a member after
   * its sync.
   *
   * @param doneBefore how many writes were done when it was sent
   * @param times whether the times of the writes are durable, too
   */
  void onWrittenDurably(long doneBefore, boolean times) {
    boolean isNext = done == doneBefore;
    done++;
    onSynced(isNext ? done : doneBefore, times);
  }

  /** By any thread. The epoch of the oldest write that may not be durable; 0 = none. */
  long unsyncedEpoch() {
    return unsyncedEpoch;
  }

  /** Updates {@link #unsyncedEpoch}. Follows {@link #onOpenedAnew} once the loss is counted. */
  void publish() {
    unsyncedEpoch = unsynced.isEmpty() ? 0 : unsynced.firstKey();
  }

  /** How many writes are done. */
  long done() {
    return done;
  }

  /**
   * All members have synced the first {@code upTo} writes, and what other sessions wrote before.
   *
   * @param times whether the times of the writes are durable, too
   */
  void onSynced(long upTo, boolean times) {
    syncedSinceGrant = true;
    onOwnSynced(upTo);
    timesSynced = times ? Math.max(timesSynced, upTo) : timesSynced;
  }

  /** All members have synced the data of the first {@code upTo} writes of this mount. */
  void onOwnSynced(long upTo) {
    synced = Math.max(synced, upTo);
    unsynced.values().removeIf(newest -> newest <= upTo);
    publish();
  }

  /** The lease has ended unclean. No post-op follows: settling syncs the writes so far (P1). */
  void onUncleanEnd() {
    leftToSettling = done;
  }

  /** A post-op has synced these writes, but a member in step had no copy. fsync must ask (I14). */
  void onSyncSkipped(long upTo) {
    leftToSettling = Math.max(leftToSettling, upTo);
  }

  boolean hasUnsynced() {
    return synced < done;
  }

  /** Whether a post-op of this mount has yet to sync a write. */
  boolean awaitsPostOp() {
    return Math.max(synced, leftToSettling) < done;
  }

  /** Whether a sync would have nothing to do. */
  boolean isSynced(boolean times) {
    return synced >= done && syncedSinceGrant && (!times || timesSynced >= done);
  }

  /**
   * The set was opened again at this epoch. True if writes may be lost by that. Reports each loss
   * once.
   */
  boolean onOpenedAnew(long reopenedEpoch) {
    Map<Long, Long> gone = unsynced.headMap(reopenedEpoch, false);
    boolean any = !gone.isEmpty();
    gone.clear();
    return any;
  }
}
