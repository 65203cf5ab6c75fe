package io.lockstep.lockd.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Token;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.SessionRow;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The master, as lockd of the same process uses it during a term.
 *
 * <p>No method waits. A callback is called once, on any thread, perhaps before the method returns.
 * It must not block.
 */
public interface Master {
  /**
   * What the master knows of an inode.
   *
   * @param attributes null unless the code is OK
   */
  record Inode(ErrorCode code, Attributes attributes) {}

  /** The newest epoch of a replica set; 0 if it is not known. */
  long epochOf(long set);

  /** The epoch at which a set last opened after a restart of all its members (P3); 0 = never. */
  default long reopenedEpochOf(long set) {
    return 0;
  }

  /** The inode that messages name: for a segment, that of its file. */
  default long fileOf(long inode) {
    return inode;
  }

  /** Returns OK if the session is open, else SESSION_ENDED or NOT_LEADER. */
  ErrorCode checkSession(long session);

  /** Whether the session is open, and keeps what it holds for as long as it is (P32). */
  default boolean hasReclaimRight(long session) {
    return false;
  }

  /** Logs that the mount of this session must not go on with what it has kept through an outage. */
  default void endReclaimRight(long session, Consumer<ErrorCode> then) {
    then.accept(ErrorCode.OK);
  }

  /**
   * Reads the attributes that go to a session with its new lease.
   *
   * @param exclusive whether other sessions first release the directory leases that cover them
   */
  void readForLease(long session, long inode, boolean exclusive, Consumer<Inode> then);

  /**
   * Stops renewing a session, and ends it when its life is over (P5). {@link Lockd#onSessionEnded}
   * follows then. May be repeated.
   *
   * @param then runs in any case
   */
  void endSession(long session, String reason, Runnable then);

  /**
   * Makes the token durable on every RW and WO member, then has them make their copies equal (P1).
   * A member that does not answer becomes ERR.
   *
   * @param then gets OK when the next lease may be granted
   */
  void settle(long inode, long set, Token token, Consumer<ErrorCode> then);

  /**
   * Keeps the bytes of a file for the snapshots that want them. lockd calls this before it lets a
   * session write the file for the first time since the newest snapshot. No session can write it
   * until {@code then} was called, and its members are equal.
   *
   * @param token for the copy while it is being made; newer than all before
   * @param seal for the copy when it is complete, so that no late message changes it; newer still
   * @param then gets OK when the file may be written, NO_SPACE if the disks are full, CORRUPT if
   *     the file is damaged on all members, and another code if lockd should try again
   */
  void keep(long inode, Token token, Token seal, Consumer<ErrorCode> then);

  /**
   * Fences the changes of earlier terms, and passes every dirty file except those of {@code leased}
   * to {@link Lockd#holdBack} before the answer.
   *
   * @param seal a token of this term
   * @param then gets the sets that could not be examined because members are away; null = try again
   */
  void settleOrphans(Set<Long> leased, Token seal, Consumer<Set<Long>> then);

  /** Passes on a description of every open session, for people. */
  void describeSessions(Consumer<List<SessionRow>> then);
}
