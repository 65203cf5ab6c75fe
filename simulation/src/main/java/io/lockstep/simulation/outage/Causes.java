package io.lockstep.simulation.outage;

import io.lockstep.core.Check;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Collects the errors and losses of one mount in one round, and what may have caused them. No cause
 * counts unless a lease or session of the mount has ended. The verdict comes last, because a
 * program may get its error before the other mount hears of its success. Confined to the
 * simulation.
 */
final class Causes {
  /** For so long, the leader keeps the open files of an ended session. */
  private static final long OPEN_FILES_NS = TimeUnit.MINUTES.toNanos(10);

  /** What a cause may cost, besides the file, directory or lock that it concerns. */
  enum Scope {
    /** All unsent work and all calls under way, but no lock on a file without such work. */
    WORK,
    /** The late removals and truncations that follow a dropped creation. */
    REMOVALS,
    LOCKS,
    DELETED_FILES
  }

  private record Harm(String what, List<Object> subjects, long atNs) {}

  private final Cluster cluster;
  private final MountNode mount;
  private final long startNs;
  private final long lossesBefore;
  private final Map<Object, Long> sinceNs = new HashMap<>();
  private final List<Harm> harms = new ArrayList<>();
  private long term;
  private long lapsedNs = Long.MAX_VALUE;
  private boolean usesLocks;

  Causes(Cluster cluster, MountNode mount) {
    this.cluster = cluster;
    this.mount = mount;
    this.startNs = nowNs();
    this.lossesBefore = mount.losses();
  }

  /** Another mount has changed or locked something, by a call that began at this time. */
  void add(Object subject, long beganNs) {
    sinceNs.merge(subject, beganNs, Math::min);
  }

  boolean has(Object subject) {
    return sinceNs.containsKey(subject);
  }

  void onLocking() {
    usesLocks = true;
  }

  /** A new lockd cannot know who has had a lock. */
  void onLogged(long lockdTerm) {
    if (mount.lapses().hasAnySince(startNs)) {
      lapsedNs = Math.min(lapsedNs, nowNs());
      if (lockdTerm != term && usesLocks) {
        add(Scope.WORK, nowNs());
      }
      if (lockdTerm != term && hasLostSession()) {
        add(Scope.LOCKS, nowNs());
        if (cluster.masters().nodes().size() > 1) {
          // It takes the age of the courtesy state from its wall clock, which may be minutes ahead.
          add(Scope.DELETED_FILES, nowNs());
        }
      }
      if (nowNs() - lapsedNs >= OPEN_FILES_NS) {
        add(Scope.DELETED_FILES, nowNs());
      }
    }
    term = lockdTerm;
  }

  boolean hasLostSession() {
    return mount.lapses().hasLostSessionSince(startNs);
  }

  /** A call has failed, or work is gone. A cause for any of the subjects explains that. */
  void onHarm(String what, List<Object> subjects) {
    cluster.time().note(mount.host().name(), what);
    Check.that(mount.lapses().hasAnySince(startNs), "no cause, and no lease has ended: %s", what);
    harms.add(new Harm(what, subjects, nowNs()));
  }

  /** The same for the mount as a whole, where any cause will do. */
  void onAnyHarm(String what) {
    onHarm(what, List.copyOf(sinceNs.keySet()));
  }

  void judge() {
    if (mount.losses() > lossesBefore) {
      onAnyHarm(mount.host().name() + " has counted lost writes");
    }
    for (Harm harm : harms) {
      Check.that(
          harm.subjects.stream()
              .anyMatch(subject -> sinceNs.getOrDefault(subject, Long.MAX_VALUE) <= harm.atNs),
          "no cause: %s",
          harm.what);
    }
  }

  private long nowNs() {
    return cluster.time().nowNs();
  }
}
