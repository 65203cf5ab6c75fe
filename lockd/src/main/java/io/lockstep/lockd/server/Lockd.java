package io.lockstep.lockd.server;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Times;
import io.lockstep.core.Token;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.ChangedEntries;
import io.lockstep.wire.message.Glimpse;
import io.lockstep.wire.message.LeaseGrant;
import io.lockstep.wire.message.LeaseMode;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * lockd, as the master of the same process uses it.
 *
 * <p>lockd runs for one term at a time, on the master that leads: {@link #prepare}, {@link #begin},
 * {@link #end}. Between two terms it grants nothing.
 *
 * <p>No method waits. A callback is called once, on any thread, perhaps before the method returns.
 * It must not block.
 */
public interface Lockd {
  /** How many files it leases at most, if each has one holder. */
  default int leasesMax() {
    return LeaseLimits.of(Times.DEFAULT).leasesMax();
  }

  /** Whether it still waits for the mounts to report their leases (P5), and how many it knows. */
  record Summary(boolean inGrace, int leases) {
    static final Summary EMPTY = new Summary(false, 0);
  }

  /** May be a moment old. Any thread may ask. */
  default Summary summary() {
    return Summary.EMPTY;
  }

  /** Whether mounts wait for leases, or cache fewer directories, for lack of heap. */
  default boolean isShortOfHeap() {
    return false;
  }

  // ---- terms and sessions; called on the master agent

  /**
   * This master leads and is logging the start of a new term. Ends the former term. Clients get
   * BUSY until the new one begins.
   */
  void prepare();

  /**
   * Begins a term with a grace period, in which these sessions report what they hold.
   *
   * @param term index of the start entry in the log (P6)
   * @param sessions that were open at that entry
   * @param master serves lockd during this term
   */
  void begin(long term, Collection<Long> sessions, Master master);

  /**
   * Ends the term, because this master no longer leads. lockd forgets everything. Clients get
   * NOT_LEADER and look for the new lockd.
   */
  void end();

  /**
   * The end of a session is in the log (P5). Its leases and locks end, and unclean ones are settled
   * before others get them.
   *
   * @param clean whether the client closed the session
   */
  void onSessionEnded(long session, boolean clean);

  /**
   * The log has ended a session and opened its successor (P17). Its leases end unclean. Its file
   * locks stay until the successor has reported which of them it holds. May be called again.
   */
  void onSessionReplaced(long session, long successor);

  // ---- directory leases (P14)

  /**
   * Grants a directory lease if that is possible at once. The master asks before it reads what the
   * session may keep under the lease.
   *
   * @param lease proposed by the client; 0 = none
   */
  boolean tryGrantNames(long session, long directory, long lease);

  /**
   * Recalls the leases on directories that {@code session} has changed.
   *
   * @param session keeps its own leases; 0 = none
   * @param then gets OK when no other session holds a lease on them
   */
  void recallNames(
      long session, Collection<Long> directories, long timeoutNs, Consumer<ErrorCode> then);

  /**
   * Like {@link #recallNames}, but a session may keep its lease if it forgets these entries.
   *
   * @param entries null = anything may have changed
   */
  default void recallEntries(
      long session,
      Collection<Long> directories,
      @Nullable ChangedEntries entries,
      long timeoutNs,
      Consumer<ErrorCode> then) {
    recallNames(session, directories, timeoutNs, then);
  }

  /** Whether another session reads the directory while it changes. Only a hint. */
  default boolean isReadElsewhere(long session, long directory) {
    return false;
  }

  // ---- leases on files

  /**
   * Whether another session may be changing size and times of the file, or members may differ.
   * {@link #settleAttributes} waits for the end of that.
   */
  boolean isHeldElsewhere(long session, long inode);

  /**
   * Has the exclusive holder of a file send size and times to the master, before the master sends
   * them to {@code session}.
   *
   * @param then gets OK when the master's attributes are current; called before this method returns
   *     if they already are
   */
  void settleAttributes(
      long session, long inode, long set, long timeoutNs, Consumer<ErrorCode> then);

  /**
   * As {@link #settleAttributes}, but the holder may answer from its memory (P43).
   *
   * @param then gets the holder's values, or null if the master's attributes are current
   */
  default void glimpse(
      long session,
      Attributes stored,
      long timeoutNs,
      BiConsumer<ErrorCode, @Nullable Glimpse> then) {
    settleAttributes(
        session, stored.getInode(), stored.getSet(), timeoutNs, code -> then.accept(code, null));
  }

  /**
   * Grants a lease that goes to the client with another answer, if no other session has to release
   * one for it.
   *
   * @param lease proposed by the client
   * @param then gets the grant, or the default instance
   */
  void tryGrant(
      long session, long inode, long lease, LeaseMode mode, long set, Consumer<LeaseGrant> then);

  /**
   * Takes the exclusive lease of a file for ever, because its object will be deleted (P15).
   *
   * @param then gets a token that is newer than all before; null = not now, try again
   */
  void condemn(long inode, long set, long timeoutNs, Consumer<Token> then);

  /**
   * Grants these files to nobody until {@link Master#settle} has settled each (P1). Their leases
   * are recalled. A file with an exclusive holder is settled when that lease has ended.
   *
   * @param force whether the leases on these files are cleared by force
   * @param then gets OK if no session can use any of the files, CONFLICT if one still relies on its
   *     lease, and another code if nothing was done
   */
  default void holdBack(
      long set, Collection<Long> inodes, boolean force, Consumer<ErrorCode> then) {
    then.accept(ErrorCode.BUSY);
  }

  /**
   * Asks the holders of these files to release their leases, unless a program has the file open
   * (P20).
   *
   * @param modes of the leases that are meant
   * @param then runs when all holders have answered, or after a moment
   */
  default void releaseClosed(Collection<Long> inodes, Set<LeaseMode> modes, Runnable then) {
    then.run();
  }

  // ---- snapshots

  /** All tokens that lockd gives out from now on are newer than this one (P34). */
  default Token newestToken() {
    return Token.NONE;
  }

  /**
   * How a freeze ended.
   *
   * @param code OK = no session can write in the sets before {@link #thaw}
   * @param holders sessions that did not release their leases in time
   */
  record Frozen(ErrorCode code, List<Long> holders) {}

  /**
   * Takes back all exclusive leases on files of these sets, and grants none until {@link #thaw}.
   * Then their members are equal, and the master knows all sizes. If that takes too long, lockd
   * grants again.
   */
  void freeze(Collection<Long> sets, long timeoutNs, Consumer<Frozen> then);

  /**
   * Ends a freeze. Also called when a term begins, for each volume that has snapshots.
   *
   * @param snapshot the newest one of these sets. From now on, lockd has the master keep each older
   *     file before a session may write it ({@link Master#keep}). 0 = no snapshot was made
   */
  void thaw(Collection<Long> sets, long snapshot);
}
