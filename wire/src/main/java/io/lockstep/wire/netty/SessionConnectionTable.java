package io.lockstep.wire.netty;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.wire.identity.Role;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Keeps the connections of each session in order (P11): a newer connection is admitted only when
 * everything that came over older ones is finished or dropped.
 *
 * <p>The table remembers the newest connection number of a session after its last connection is
 * gone, so that a delayed hello of an older connection is refused. It needs the number only as long
 * as a handshake may take. At {@value #IDLE_SESSIONS_MAX} sessions, it forgets the one without a
 * connection that was seen longest ago.
 *
 * <p>Guarded by its own lock.
 */
public class SessionConnectionTable {
  static final int IDLE_SESSIONS_MAX = 65_536;

  /** One connection. Its methods are called without the lock, on any thread. */
  public interface Line {
    /**
     * A newer connection waits. Take no more requests, and call {@link #finished} when none is
     * left.
     */
    void retire();

    /** All older connections are finished: this one may take requests. */
    void admitted();
  }

  private record Key(String scope, long session) {}

  private static final class Session {
    long newest;
    Line newestLine;
    boolean waiting;
    final Set<Line> lines = new LinkedHashSet<>();
  }

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Key, Session> sessions = new LinkedHashMap<>();

  /**
   * Registers a connection and admits it, at once or later, through {@link Line#admitted}. Returns
   * false if a connection with the same or a higher number was registered before.
   */
  public boolean enter(long session, long number, Line line) {
    return enter("", session, number, line);
  }

  /** The same among the connections of one scope, which those of other scopes do not affect. */
  boolean enter(String scope, long session, long number, Line line) {
    Key key = new Key(scope, session);
    List<Line> older;
    synchronized (lock) {
      Session entry = sessions.remove(key);
      boolean isOld = entry != null && Long.compareUnsigned(number, entry.newest) <= 0;
      if (entry == null) {
        entry = new Session();
        dropIdle();
      }
      sessions.put(key, entry); // last in the order of being seen
      if (isOld) {
        return false;
      }
      older = waitsForOlder() ? new ArrayList<>(entry.lines) : List.of();
      entry.newest = number;
      entry.newestLine = line;
      entry.waiting = !older.isEmpty();
      entry.lines.add(line);
    }
    if (older.isEmpty()) {
      line.admitted();
    } else {
      older.forEach(Line::retire);
    }
    return true;
  }

  /**
   * Whether a server of this role finishes the requests of an older connection first. A master only
   * takes no further ones: it may hold a request for as long as another mount is silent, and the
   * renewals of the session must not wait for that.
   */
  public static boolean finishesOlderRequests(Role server) {
    return server != Role.MASTER;
  }

  /** P11: the single decision that a test changes. */
  protected boolean waitsForOlder() {
    return true;
  }

  /** {@code line} executes no more requests and takes no new ones. */
  public void finished(long session, Line line) {
    finished("", session, line);
  }

  @SuppressWarnings("ReferenceEquality") // Only this very connection counts.
  void finished(String scope, long session, Line line) {
    Line next = null;
    synchronized (lock) {
      Session entry = sessions.get(new Key(scope, session));
      if (entry != null && entry.lines.remove(line)) {
        if (entry.newestLine == line) {
          entry.newestLine = null;
          entry.waiting = false;
        } else if (entry.waiting && entry.lines.size() == 1) {
          entry.waiting = false;
          next = entry.newestLine;
        }
      }
    }
    if (next != null) {
      next.admitted();
    }
  }

  @GuardedBy("lock")
  private void dropIdle() {
    if (sessions.size() < IDLE_SESSIONS_MAX) {
      return;
    }
    Iterator<Session> oldestFirst = sessions.values().iterator();
    while (oldestFirst.hasNext()) {
      if (oldestFirst.next().lines.isEmpty()) {
        oldestFirst.remove();
        return;
      }
    }
  }
}
