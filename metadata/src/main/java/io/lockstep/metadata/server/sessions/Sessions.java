package io.lockstep.metadata.server.sessions;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.growth.CurrentSets;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SessionRecord;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The open sessions as the leader knows them: when each was last renewed, and how to push messages
 * to it. The log decides which sessions are open.
 *
 * <p>A session ends if it is not renewed in time. All sessions get the full time again when this
 * master begins to lead, and after the process stood still, because renewals may have been waiting.
 *
 * <p>That is also the only way to end a session against its will: a <i>dismissed</i> session is not
 * renewed any more, so it ends after its mount has stopped relying on it (P5). A new leader knows
 * of no dismissal, and the session goes on with all that it holds.
 *
 * <p>A session with a reclaim right is not blamed for an outage (P32). It does not age while this
 * leader hears nobody, and is dismissed only when it has been heard again for a whole life.
 *
 * <p>Guarded by its own lock.
 */
public final class Sessions {
  private static final class Session {
    final long volume;
    final String client;
    final long set;
    final boolean reclaimer;
    final SessionKind kind;
    long renewedNs;
    long reclaimRight;

    /** Its first renewal since the last outage; null = none yet. */
    @Nullable Long heardSinceNs;

    boolean dismissed;
    boolean ending;
    PeerIdentity.Pusher pusher = _ -> false;

    /** The host part of the address that it renews from; empty = not renewed yet. */
    String machine = "";

    Session(SessionRecord record, long set, long nowNs) {
      this.volume = record.getVolume();
      this.client = record.getClient();
      this.set = set;
      this.kind = record.getKind();
      this.reclaimer = record.getInherited() != 0;
      this.reclaimRight = record.getReclaimRight();
      this.renewedNs = nowNs;
    }
  }

  private final long lifeNs;
  private final long stallNs;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Session> sessions = new HashMap<>();

  @GuardedBy("lock")
  private long lastCheckNs;

  /** When this leader last heard a mount or a storage daemon. */
  @GuardedBy("lock")
  private long heardNs;

  @GuardedBy("lock")
  private CurrentSets currentSets = new CurrentSets();

  public Sessions(long lifeNs, long stallNs) {
    this.lifeNs = lifeNs;
    this.stallNs = stallNs;
  }

  /** Called when this master begins to lead. */
  public void begin(long nowNs) {
    synchronized (lock) {
      sessions.clear();
      currentSets = new CurrentSets();
      lastCheckNs = nowNs;
      heardNs = nowNs;
    }
  }

  /**
   * Adds an open session. A repeated open renews it, because the mount counts from the answer.
   *
   * @param set the first replica set of its volume
   */
  public void add(SessionRecord record, long set, long nowNs) {
    synchronized (lock) {
      sessions.computeIfAbsent(record.getSession(), _ -> new Session(record, set, nowNs))
              .renewedNs =
          nowNs;
    }
  }

  public void remove(long id) {
    synchronized (lock) {
      sessions.remove(id);
      currentSets.remove(id);
    }
  }

  /** Refuses all further renewals. False if the session is gone, dismissed already, or excused. */
  public boolean tryDismiss(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session == null || session.dismissed || isExcused(session)) {
        return false;
      }
      session.dismissed = true;
      return true;
    }
  }

  private boolean isExcused(Session session) {
    return session.reclaimRight != 0
        && (session.heardSinceNs == null || session.renewedNs - session.heardSinceNs < lifeNs);
  }

  /** The reclaim right of a session; 0 if it has none, or is not open. */
  public long reclaimRight(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? 0 : session.reclaimRight;
    }
  }

  /** Whether the session has inherited a courtesy state. */
  public boolean isReclaimer(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session != null && session.reclaimer;
    }
  }

  public void onReclaimRight(long id, long reclaimRight) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null) {
        session.reclaimRight = reclaimRight;
      }
    }
  }

  /** A storage daemon has reached this leader. */
  public void onHeard(long nowNs) {
    synchronized (lock) {
      heardNs = nowNs;
    }
  }

  /** Returns false if the session is not open, or is about to end. */
  public boolean renew(long id, PeerIdentity peer, long nowNs) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session == null || session.dismissed || session.ending) {
        return false;
      }
      heardNs = nowNs;
      session.renewedNs = nowNs;
      if (session.heardSinceNs == null) {
        session.heardSinceNs = nowNs;
      }
      session.pusher = peer.pusher();
      session.machine = peer.address().replaceFirst(":[0-9]+$", "");
      return true;
    }
  }

  public boolean contains(long id) {
    synchronized (lock) {
      return sessions.containsKey(id);
    }
  }

  /** Whether the end of this session is logged, or on its way to the log. */
  public boolean isEnding(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null || session.ending;
    }
  }

  Collection<Long> ids() {
    synchronized (lock) {
      return List.copyOf(sessions.keySet());
    }
  }

  /** The volume of a session; 0 if it is not open. */
  public long volume(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? 0 : session.volume;
    }
  }

  /** PLAIN_SESSION also if the session is not open. */
  public SessionKind kind(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? SessionKind.PLAIN_SESSION : session.kind;
    }
  }

  /** The machine of a session, by its address; empty if it is not known. */
  public String machine(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? "" : session.machine;
    }
  }

  /**
   * Whether other machines may have the volume of this session mounted, too. A leader learns the
   * machine of a session only from a renewal.
   */
  public boolean isShared(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session != null
          && sessions.values().stream()
              .anyMatch(other ->
                  other.volume == session.volume
                      && other.kind != SessionKind.MIRROR_READER
                      && other != session
                      && (other.machine.isEmpty() || !other.machine.equals(session.machine)));
    }
  }

  /** The name in the certificate that opened a session; null if the session is not open. */
  public @Nullable String client(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? null : session.client;
    }
  }

  /** A session that is not open belongs to no client. */
  Party party(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? new Party("", 0, id) : new Party(session.client, session.volume, id);
    }
  }

  /** The first replica set of a session's volume; 0 if the session is not open. */
  public long firstSet(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? 0 : session.set;
    }
  }

  /**
   * The replica set of a session's next file. 0 if no set has an inode left: the log then refuses
   * the file with ENOSPC.
   */
  public long setForCreate(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? 0 : currentSets.choose(id, session.volume).orElse(session.set);
    }
  }

  /** By volume, the sets that take new files from now on. */
  public void onOffers(Map<Long, List<SetConfig>> offers, long nowNs) {
    synchronized (lock) {
      currentSets.onOffers(offers, nowNs);
    }
  }

  public long renewedNs(long id, long otherwise) {
    synchronized (lock) {
      Session session = sessions.get(id);
      return session == null ? otherwise : session.renewedNs;
    }
  }

  /** Returns sessions whose life is over, each only once unless {@link #retry} is called. */
  public List<Long> expired(long nowNs) {
    synchronized (lock) {
      boolean stalled = nowNs - lastCheckNs > stallNs;
      boolean alone = nowNs - heardNs > lifeNs / 3;
      for (Session session : sessions.values()) {
        if (stalled || (alone && session.reclaimRight != 0)) {
          session.renewedNs = nowNs;
          session.heardSinceNs = null;
        } else if (nowNs - session.renewedNs > lifeNs / 2) {
          // Its mount hears no recall either. If it stays away, it expires without a dismissal.
          session.heardSinceNs = null;
        }
      }
      lastCheckNs = nowNs;
      List<Long> expired = new ArrayList<>();
      sessions.forEach((id, session) -> {
        if (!session.ending && nowNs - session.renewedNs > lifeNs) {
          session.ending = true;
          expired.add(id);
        }
      });
      return expired;
    }
  }

  /** Has {@link #expired} return a session again, because its end did not reach the log. */
  public void retry(long id) {
    synchronized (lock) {
      Session session = sessions.get(id);
      if (session != null) {
        session.ending = false;
      }
    }
  }

  /** Pushes a message to one session, if it is open. */
  void pushTo(long id, Push push) {
    PeerIdentity.Pusher pusher;
    synchronized (lock) {
      Session session = sessions.get(id);
      pusher = session == null ? _ -> false : session.pusher;
    }
    pusher.push(push);
  }

  /** Pushes a message to every session of a volume. */
  public void push(long volume, Push push) {
    push(session -> session.volume == volume, push);
  }

  public void pushToAll(Push push) {
    push(_ -> true, push);
  }

  private void push(Predicate<Session> chosen, Push push) {
    List<PeerIdentity.Pusher> pushers = new ArrayList<>();
    synchronized (lock) {
      sessions.values().stream().filter(chosen).forEach(session -> pushers.add(session.pusher));
    }
    pushers.forEach(pusher -> pusher.push(push));
  }
}
