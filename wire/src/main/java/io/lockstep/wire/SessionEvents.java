package io.lockstep.wire;

import io.lockstep.wire.message.GrowthTerms;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.SetEpoch;
import java.util.List;

/**
 * Receives the events of a client's session. All methods are called on one thread, which they must
 * not block.
 */
public interface SessionEvents {
  /**
   * The master renewed the session. The leases live on from {@code sentNs}, the time at which the
   * request was sent (P13).
   *
   * @param lockdTerm a new term means that lockd moved or restarted: report the leases to it
   * @param epochs the newest epochs of the replica sets of the volume
   */
  void onRenewed(long sentNs, long lockdTerm, List<SetEpoch> epochs);

  /** With each renewal: how many leases the mount may keep unused (P20). */
  default void onLeaseBudget(int leases) {}

  /** Before each renewal: the reclaim right of the session (P32); 0 = it has none. */
  default void onReclaimRight(long reclaimRight) {}

  /** With each renewal: how files may grow (P26). */
  default void onGrowthTerms(GrowthTerms terms) {}

  /** The master or lockd sent a message that is not a reply. */
  void onPush(Push push);

  /** The master ended the session: none of its leases and locks is valid any more. */
  void onSessionEnded(String reason);
}
