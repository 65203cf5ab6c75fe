package io.lockstep.lockd.lease;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.LeaseMode;
import java.util.List;

/**
 * An action that the owner of a {@link LeaseTable} must carry out after a transition, in the order
 * of the list.
 *
 * <p>The order matters in two cases. {@link SizeOwner} comes before the {@link Grant} that makes a
 * session the owner: a request for attributes that follows a write of the new holder then finds
 * that holder. {@link Grant} comes before a {@link Recall} of the same lease. The network may
 * reorder or lose everything else: the table repeats recalls, queries and questions to the master,
 * and a repeated request gets its answer again.
 *
 * <p>Immutable.
 */
public sealed interface LeaseEffect {
  /** Answers a lease request: granted. Sent again for each repeat of the request. */
  record Grant(long session, long inode, long lease, LeaseMode mode, Token token, long set)
      implements LeaseEffect {}

  /** Answers a lease request: not granted, and no longer in the queue. */
  record Refuse(long session, long inode, long lease, ErrorCode code, String reason)
      implements LeaseEffect {}

  /** Asks the holder to release the lease: another request waits for {@code wanted}. */
  record Recall(long session, long inode, long lease, LeaseMode wanted) implements LeaseEffect {}

  /**
   * As {@link Recall}, while a snapshot is being made: the holder begins no further operation under
   * the lease.
   */
  record RecallNow(long session, long inode, long lease, LeaseMode wanted) implements LeaseEffect {}

  /** Tells a former holder that its lease was ended by force. */
  record TellCleared(long session, long inode, long lease) implements LeaseEffect {}

  /** Asks the exclusive holder to send size and times to the master, then to answer. */
  record Query(long session, long inode, long lease, long query) implements LeaseEffect {}

  /** Asks the master to seal and settle (P1); answered by {@link LeaseTable#onSettled}. */
  record AskSettle(long inode, long set, Token token) implements LeaseEffect {}

  /**
   * Asks the master to keep the bytes for snapshots; answered by {@link LeaseTable#onKept}.
   *
   * @param seal newer than {@code token}: for the copy when it is complete
   */
  record AskKeep(long inode, long set, Token token, Token seal) implements LeaseEffect {}

  /**
   * Answers the master: no session can write in the sets that it wants to freeze, or the time was
   * too short. Then they are not frozen.
   *
   * @param holders sessions that did not release their leases in time
   */
  record AnswerFreeze(long request, ErrorCode code, List<Long> holders) implements LeaseEffect {}

  /**
   * Asks the master to settle every dirty object but those of {@code covered}; answered by {@link
   * LeaseTable#onOrphansSettled}.
   */
  record AskSettleOrphans(List<Covered> covered, Token seal) implements LeaseEffect {}

  /** An inode that the sweep skips, because it is leased or already being settled. */
  record Covered(long inode, Token token) {}

  /** Asks the master to end the session of a holder that does not answer its recalls. */
  record AskEndSession(long session, String reason) implements LeaseEffect {}

  /** Answers a reclaim: the session has lost its leases on the inodes {@code refused}. */
  record AnswerReclaim(long session, List<Long> refused) implements LeaseEffect {}

  /** Asks the holder of a directory lease to release it: another session changes names there. */
  record RecallNames(long session, long directory, long lease) implements LeaseEffect {}

  /** Like {@link RecallNames}, but the session may keep its lease if it forgets these entries. */
  record NoticeNames(long session, long directory, long lease, long notice, ChangedEntries changed)
      implements LeaseEffect {}

  /** Answers the master about a change of names. */
  record AnswerChange(long request, ErrorCode code) implements LeaseEffect {}

  /** Answers the master: its attributes are current, if the code is OK. */
  record AnswerAttributes(long request, ErrorCode code) implements LeaseEffect {}

  /**
   * Answers the master about a file to be deleted. If the code is OK, the token is newer than all
   * earlier ones.
   */
  record AnswerCondemn(long request, ErrorCode code, Token token) implements LeaseEffect {}

  /**
   * Says where the current size of this file is known from now on: at a session, at the {@link
   * #MASTER}, or nowhere yet ({@link #UNSETTLED}).
   */
  record SizeOwner(long inode, long session) implements LeaseEffect {
    /** No session holds the file exclusively: the master's attributes are current. */
    public static final long MASTER = 0;

    /** The members are being settled: requests for attributes have to wait. */
    public static final long UNSETTLED = -1;
  }
}
