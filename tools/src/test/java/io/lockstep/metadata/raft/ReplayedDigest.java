package io.lockstep.metadata.raft;

import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.message.LogEntry;

/**
 * Adds to a replayed state the rows that a master writes after each entry. Confined to its test.
 */
public final class ReplayedDigest {
  private final StateDigest digest =
      new StateDigest(cause -> {
        throw new AssertionError(cause);
      });

  public void onApplied(KvStore.Batch state, LogEntry entry, long term, long index) {
    LastEntry.put(state, term, index);
    digest.maybeStep(state, entry, index);
  }
}
