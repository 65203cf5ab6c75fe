package io.lockstep.metadata.server.sessions;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.Limits;
import io.lockstep.wire.message.ProgramUses;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Records which sessions run a file, and which have an executable file open for writing. The two
 * exclude each other across sessions, as they do in one kernel (P60).
 *
 * <p>An open adds a use, and each renewal lists all uses of its session. Both have rising numbers,
 * so that a list never removes the use of a later open. None of this is logged.
 *
 * <p>Guarded by its own lock.
 */
public final class ProgramTable {
  private record Use(long inode, boolean runs) {}

  private static final class Session {
    /** A list may name any inode, so it counts only within its volume. */
    private final long volume;

    /** Each with the number of the open or list that has named it last. */
    private final Map<Use, Long> uses = new HashMap<>();

    private long listed;

    Session(long volume) {
      this.volume = volume;
    }

    void add(Use use, long number) {
      if (uses.size() < Limits.PROGRAM_USES_MAX || uses.containsKey(use)) {
        uses.merge(use, number, Math::max);
      }
    }

    void addAll(List<Long> inodes, boolean runs) {
      inodes.forEach(inode -> add(new Use(inode, runs), listed));
    }
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Session> sessions = new HashMap<>();

  /**
   * A session opens a file to run it, or else to write it. False if another session is in the way.
   *
   * @param number 0 = the use is not recorded
   */
  public boolean tryOpen(long id, long inode, boolean runs, long number) {
    Use opposite = new Use(inode, !runs);
    synchronized (lock) {
      Session own = sessions.get(id);
      if (own == null) {
        return true;
      }
      for (Session other : sessions.values()) {
        if (other != own && other.volume == own.volume && other.uses.containsKey(opposite)) {
          return false;
        }
      }
      if (number != 0) {
        own.add(new Use(inode, runs), number);
      }
      return true;
    }
  }

  public void onListed(long id, ProgramUses all) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null && all.getNumber() >= session.listed) {
        session.listed = all.getNumber();
        session.uses.values().removeIf(number -> number <= all.getNumber());
        session.addAll(all.getRunningList(), true);
        session.addAll(all.getWrittenList(), false);
      }
    }
  }

  /** A new session has the uses of the one that it replaces, until its first list (P17). */
  void add(Party party, long replaced) {
    synchronized (lock) {
      Session next = new Session(party.volume());
      if (sessions.putIfAbsent(party.session(), next) == null && sessions.containsKey(replaced)) {
        sessions.remove(replaced).uses.keySet().forEach(use -> next.add(use, 0));
      }
    }
  }

  void remove(long id) {
    synchronized (lock) {
      sessions.remove(id);
    }
  }

  void clear() {
    synchronized (lock) {
      sessions.clear();
    }
  }
}
