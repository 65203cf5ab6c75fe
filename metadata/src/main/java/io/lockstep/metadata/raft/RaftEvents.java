package io.lockstep.metadata.raft;

import io.lockstep.metadata.kv.KvTransaction;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import java.util.List;

/** Receives the events of the log. Called on the updater thread, which must not be blocked. */
public interface RaftEvents {
  /**
   * Executes an entry. The replies and changes must be the same on every master and at every
   * replay, so they may depend only on the arguments: no clock, no random numbers.
   *
   * @return one reply for each operation, in order
   */
  List<Reply> apply(KvTransaction state, LogEntry entry, long index);

  /** The changes of the entry can now be read. Called before its proposer gets the replies. */
  void onApplied(LogEntry entry, List<Reply> replies, long index);

  /** This master is now the leader and has executed every entry that was committed before. */
  void onLeading();

  /** This master is no longer the leader. May be called without an earlier {@link #onLeading}. */
  void onFollowing();

  /** What storage daemons have told this master about the log. Asked once, before the start. */
  default Witnesses witnesses() {
    return new Witnesses();
  }

  /** The log or the store has failed for good: the process must stop (I11). */
  void onFailure(String what, Throwable failure);
}
