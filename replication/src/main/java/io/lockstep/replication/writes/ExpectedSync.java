package io.lockstep.replication.writes;

import io.lockstep.wire.message.Durability;

/**
 * Guesses whether a descriptor's next direct write will be synced at once, as a database's log and
 * a virtual disk are. Such a write takes the sync along, which then needs no message. A wrong guess
 * costs one flush, and ends the guessing. Guarded by its own monitor.
 */
public final class ExpectedSync {
  /** So many writes in a row must each have been followed by a sync. */
  private static final int PAIRS_MIN = 4;

  /** The flush of a larger write would make a wrong guess expensive. */
  private static final int BYTES_MAX = 64 << 10;

  private int pairs;
  private boolean awaitsSync;
  private Durability lastSync = Durability.RECEIVED;

  /** Returns how durable a write that asks for no sync should become. */
  public synchronized Durability onWrite(int bytes) {
    if (awaitsSync) {
      pairs = 0;
    }
    awaitsSync = true;
    return pairs >= PAIRS_MIN && bytes <= BYTES_MAX ? lastSync : Durability.RECEIVED;
  }

  public synchronized void onSync(boolean times) {
    if (awaitsSync) {
      pairs = Math.min(pairs + 1, PAIRS_MIN);
      lastSync = times ? Durability.DATA_AND_TIMES : Durability.DATA;
    }
    awaitsSync = false;
  }
}
