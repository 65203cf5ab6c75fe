package io.lockstep.metadata.server.sessions;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.lockd.lease.LeaseLimits;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Reply;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records which inodes are open in which session. An inode without a name lives on while it is
 * open, and is deleted when no session has it open.
 *
 * <p>None of this is logged. When a master begins to lead, each session reports its open inodes
 * with a renewal. Nothing is deleted before all sessions have reported or ended.
 *
 * <p>Each {@link Party} has a share of the table, beyond which it can open nothing. Files that are
 * open already cannot be refused. If even those do not fit, they are left out, and no deleted file
 * of that volume is freed while their session lasts.
 *
 * <p>Guarded by its own lock.
 */
public final class OpenTable {

  /** The answer to a request for which its session has no room. */
  public static final Reply FULL =
      Replies.failure(
          ErrorCode.TOO_MANY_OPEN_FILES,
          "this mount has as many files open as the master's heap allows it");

  private static final Logger LOG = LoggerFactory.getLogger(OpenTable.class);

  private static final class Session {
    final Party party;
    final Set<Long> inodes = new HashSet<>();
    boolean complete;

    /** Those of the inodes that more than one request has opened. */
    final Set<Long> repeated = new HashSet<>();

    /** How many of them no program had open at its last renewal (P20). */
    int kept;

    /** What its predecessors had open. These count as open until it has reported all. */
    final Set<Long> inherited = new HashSet<>();

    /** Whether the two sets hold all that has to be kept for it, even without a report. */
    boolean covered;

    /** Whether it has open inodes for which there was no room. */
    boolean overflowed;

    Session(Party party) {
      this.party = party;
    }

    boolean isKnown() {
      return complete || covered;
    }
  }

  /** The room that only files get which are open already. */
  private final long reserve;

  private final ProgramTable programs = new ProgramTable();
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Session> sessions = new HashMap<>();

  /** The expired sessions, whose files are kept for their reclaiming sessions (P32). */
  @GuardedBy("lock")
  private final Map<Long, Session> courtesyStates = new HashMap<>();

  @GuardedBy("lock")
  private final PartyShares shares;

  @GuardedBy("lock")
  private final Map<Long, Integer> openings = new HashMap<>();

  /** The sum of {@link #openings}. */
  @GuardedBy("lock")
  private long opened;

  @GuardedBy("lock")
  private final Set<Long> condemned = new HashSet<>();

  /** By inode: how many links to it are on their way through the log. */
  @GuardedBy("lock")
  private final Map<Long, Integer> linking = new HashMap<>();

  /** The pool for leases pays for the files that mounts keep: see {@link #keptMax}. */
  public static OpenTable beside(int leasesMax) {
    return new OpenTable(Pool.OPEN_INODES.capacity() + 2L * leasesMax);
  }

  public OpenTable(long capacity) {
    this.shares = new PartyShares(capacity);
    this.reserve = capacity / 128;
  }

  /** It has the same sessions as this table. */
  public ProgramTable programs() {
    return programs;
  }

  /** Called when this master begins to lead. These sessions have not reported yet. */
  public void begin(Collection<Party> open) {
    programs.clear();
    open.forEach(party -> programs.add(party, 0));
    synchronized (lock) {
      sessions.clear();
      courtesyStates.clear();
      openings.clear();
      opened = 0;
      condemned.clear();
      shares.clear();
      open.forEach(party -> sessions.put(party.session(), new Session(party)));
    }
  }

  /** Adds a new session, which has nothing open. */
  public void add(Party party) {
    programs.add(party, 0);
    synchronized (lock) {
      sessions.computeIfAbsent(party.session(), _ -> new Session(party)).complete = true;
    }
  }

  /**
   * Adds the next session of a mount or its successor, which has yet to report (P17). Until then it
   * keeps what the replaced session had open, so it holds up the deletion of no other inode.
   *
   * @param replaced 0 = that session has ended before, and nothing is kept for it
   */
  public void inherit(Party party, long replaced) {
    programs.add(party, replaced);
    synchronized (lock) {
      Session next = new Session(party);
      if (sessions.putIfAbsent(party.session(), next) != null) {
        return;
      }
      Session former = courtesyStates.getOrDefault(replaced, sessions.get(replaced));
      next.covered = former == null || former.isKnown();
      if (former != null) {
        next.inherited.addAll(former.inodes);
        next.inherited.addAll(former.inherited);
        for (long inode : next.inherited) {
          count(next, inode);
        }
        next.overflowed = former.overflowed;
      }
    }
  }

  /** Adds inodes that a session reports as open; {@code complete} = it has reported all. */
  public void tell(long id, Collection<Long> inodes, boolean complete) {
    boolean overflows = false;
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null && !session.complete) {
        for (long inode : inodes) {
          overflows |= keep(session, inode);
        }
        session.complete = complete;
        if (complete) {
          leaveAll(session, session.inherited);
        }
      }
    }
    maybeWarn(overflows, id);
  }

  private static void maybeWarn(boolean overflows, long id) {
    if (overflows) {
      LOG.warn(
          "session {} has more files open than this master's heap can list, so deleted files of its"
              + " volume keep their space: unmount it, or raise -Xmx in LOCKSTEP_JVM_OPTS",
          id);
    }
  }

  /** Whether the session has reported all its open inodes. */
  public boolean isComplete(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null || session.complete;
    }
  }

  /** Whether the open inodes of every session are known. */
  public boolean isComplete() {
    synchronized (lock) {
      return sessions.values().stream().allMatch(Session::isKnown);
    }
  }

  /** False if the session is known not to have the inode open. */
  public boolean mayBeOpen(long id, long inode) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null
          || !session.complete
          || session.overflowed
          || session.inodes.contains(inode);
    }
  }

  /** The result of opening an inode. */
  public enum Opening {
    /** The session did not have the inode open before. */
    NEW,
    /** The session had the inode open already. */
    AGAIN,
    /** The inode is being deleted, or the session has ended. */
    REFUSED,

    /** The session has as many inodes open as its share allows. */
    NO_ROOM;

    public boolean isOpen() {
      return this == NEW || this == AGAIN;
    }
  }

  /** Whether the session may open a further file. True if it has ended: others tell it so. */
  public boolean hasRoom(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null || shares.room(session.party) > reserve;
    }
  }

  public Opening open(long id, long inode) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session == null || condemned.contains(inode)) {
        return Opening.REFUSED;
      }
      if (session.inodes.contains(inode)) {
        session.repeated.add(inode);
        return Opening.AGAIN;
      }
      if (!hasRoom(id)) {
        return Opening.NO_ROOM;
      }
      enter(session, inode);
      return Opening.NEW;
    }
  }

  /** Opens a file that the log has made. False if it is being deleted, or the session has ended. */
  public boolean tryOpenCreated(long id, long inode) {
    boolean overflows;
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session == null || condemned.contains(inode)) {
        return false;
      }
      if (session.inodes.contains(inode)) {
        session.repeated.add(inode);
      }
      overflows = keep(session, inode);
    }
    maybeWarn(overflows, id);
    return true;
  }

  /** Undoes a NEW opening, unless a repeat of its request may have succeeded. */
  public void onOpenFailed(long id, long inode) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null && !session.repeated.contains(inode)) {
        close(id, List.of(inode));
      }
    }
  }

  public void close(long id, Collection<Long> inodes) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null) {
        for (long inode : inodes) {
          session.repeated.remove(inode);
          if (session.inodes.remove(inode)) {
            leave(session, inode);
          }
        }
      }
    }
  }

  /** Keeps the files of an expired session, which may be unknown here, until {@link #remove}. */
  public void keepForReclaimer(Party party) {
    programs.remove(party.session());
    synchronized (lock) {
      Session session = sessions.remove(party.session());
      courtesyStates.putIfAbsent(party.session(), session == null ? new Session(party) : session);
    }
  }

  /** The expired sessions whose files are kept. */
  List<Long> courtesyStates() {
    synchronized (lock) {
      return List.copyOf(courtesyStates.keySet());
    }
  }

  /**
   * The volumes in which any inode may be open: a courtesy state has never reported, or too many.
   */
  public Set<Long> unknownVolumes() {
    synchronized (lock) {
      return Stream.concat(
              courtesyStates.values().stream()
                  .filter(courtesyState -> !courtesyState.isKnown() || courtesyState.overflowed),
              sessions.values().stream().filter(session -> session.overflowed))
          .map(session -> session.party.volume())
          .collect(Collectors.toSet());
    }
  }

  /** Removes a session that has ended. */
  public void remove(long id) {
    programs.remove(id);
    synchronized (lock) {
      Session courtesyState = courtesyStates.remove(id);
      Session session = courtesyState == null ? sessions.remove(id) : courtesyState;
      if (session != null) {
        leaveAll(session, session.inodes);
        leaveAll(session, session.inherited);
      }
    }
  }

  /**
   * Marks an inode without a name for deletion: from now on no session can open it. Returns false
   * if a session has it open, or may have.
   */
  public boolean tryCondemn(long inode) {
    synchronized (lock) {
      boolean told = sessions.values().stream().allMatch(Session::isKnown);
      return told
          && !openings.containsKey(inode)
          && !linking.containsKey(inode)
          && condemned.add(inode);
    }
  }

  /** Keeps a temporary file until {@link #endLink}. False if the inode is being deleted. */
  public boolean tryBeginLink(long inode) {
    synchronized (lock) {
      if (condemned.contains(inode)) {
        return false;
      }
      linking.merge(inode, 1, Integer::sum);
      return true;
    }
  }

  public void endLink(long inode) {
    synchronized (lock) {
      linking.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1);
    }
  }

  /** Removes the mark of {@link #tryCondemn}: the inode was deleted, or could not be. */
  public void absolve(long inode) {
    synchronized (lock) {
      condemned.remove(inode);
    }
  }

  /**
   * How many files a session may keep open and leased without using them (P20): an equal share, or
   * all that the others leave. Three eighths of lockd's limit remain for files that are in use.
   */
  public int leaseBudget(long id, int leasesMax) {
    synchronized (lock) {
      Session own = sessions.get(id);
      long ofOthers = opened - (own == null ? 0 : own.inodes.size());
      long keptMax = keptMax(leasesMax);
      return (int) Math.max(keptMax / Math.max(1, sessions.size()), keptMax - ofOthers);
    }
  }

  /** Whether {@link #leaseBudget} keeps mounts from caching more files. */
  public boolean isCrowded(int leasesMax) {
    synchronized (lock) {
      return opened > keptMax(leasesMax) / 16 * 15;
    }
  }

  /**
   * Mounts that keep the same files, as those of one job do, may keep up to three times as many.
   */
  @GuardedBy("lock")
  private long keptMax(int leasesMax) {
    long files = LeaseLimits.inFiles(openings.size(), opened);
    long usual = leasesMax / 8L * 5;
    return files == 0 ? usual : Math.min(Integer.MAX_VALUE, usual * opened / files);
  }

  public void onKept(long id, int count) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null) {
        session.kept = Math.max(0, count);
      }
    }
  }

  public int openCount(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? 0 : Math.max(0, session.inodes.size() - session.kept);
    }
  }

  /** Enters an inode that is open already. Returns true for the first one that does not fit. */
  @GuardedBy("lock")
  private boolean keep(Session session, long inode) {
    if (session.inherited.remove(inode)) {
      leave(session, inode);
    } else if (!session.inodes.contains(inode) && shares.room(session.party) == 0) {
      boolean first = !session.overflowed;
      session.overflowed = true;
      return first;
    }
    enter(session, inode);
    return false;
  }

  @GuardedBy("lock")
  private void enter(Session session, long inode) {
    if (session.inodes.add(inode)) {
      count(session, inode);
    }
  }

  @GuardedBy("lock")
  private void count(Session session, long inode) {
    openings.merge(inode, 1, Integer::sum);
    opened++;
    shares.take(session.party, 1);
  }

  @GuardedBy("lock")
  private void leaveAll(Session session, Set<Long> inodes) {
    for (long inode : inodes) {
      leave(session, inode);
    }
    inodes.clear();
  }

  @GuardedBy("lock")
  private void leave(Session session, long inode) {
    openings.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1);
    opened--;
    shares.giveBack(session.party, 1);
  }
}
