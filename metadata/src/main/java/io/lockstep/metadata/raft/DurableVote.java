package io.lockstep.metadata.raft;

import java.io.IOException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Makes the term and the vote of a master durable before another master learns of them. Ratis
 * renames a synced file over the old one, and does not sync the directory. After a power cut, a
 * master could then vote twice in one term.
 *
 * <p>Any thread may call this class.
 */
final class DurableVote {
  /** Syncs the directory of Ratis' file {@code raft-meta}. */
  interface Sync {
    void run() throws IOException;
  }

  private final Sync sync;
  private final AtomicLong syncedTerm = new AtomicLong(-1);

  DurableVote(Sync sync) {
    this.sync = sync;
  }

  /** Ratis has stored a vote in this term, for this master or another one. */
  void onVote(long term) throws IOException {
    sync.run();
    syncedTerm.accumulateAndGet(term, Math::max);
  }

  /** Ratis has stored the term of a leader. Only a new term costs a sync. */
  void onLeader(long term) throws IOException {
    if (term > syncedTerm.get()) {
      onVote(term);
    }
  }
}
