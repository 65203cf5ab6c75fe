package io.lockstep.simulation.invariants;

import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.Mode;
import io.lockstep.replication.eagerlock.State;
import io.lockstep.replication.leases.EagerLockHooks;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.Variants.WatchedMount;
import io.lockstep.simulation.world.SimHost;
import io.lockstep.wire.message.ObjectContext;
import io.lockstep.wire.message.Reply;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Checks I1 from the side of the mounts: while one of them relies on an exclusive lease, no other
 * relies on a lease of that file. Confined to the thread of the simulation.
 */
final class LeaseWatch {
  private record Holder(WatchedMount mount, int run) {}

  private final BiConsumer<String, String> violated;
  private final Map<Long, Map<Holder, EagerLock>> locks = new HashMap<>();
  private final Map<SimHost, WatchedMount> byHost = new HashMap<>();
  private final Set<Long> closing = new HashSet<>();

  /** By host: the newest term that its answers to renewals have named. */
  private final Map<String, Long> terms = new HashMap<>();

  /**
   * @param violated gets the name of the file and what is wrong
   */
  LeaseWatch(BiConsumer<String, String> violated) {
    this.violated = violated;
  }

  EagerLockHooks watching(WatchedMount mount) {
    Holder holder = new Holder(mount, mount.run());
    byHost.put(mount.host(), mount);
    return new EagerLockHooks() {
      @Override
      public void afterEvent(long inode, EagerLock lock) {
        lock.checkInvariant();
        Map<Holder, EagerLock> all = locks.computeIfAbsent(inode, _ -> new LinkedHashMap<>());
        // A lock that the mount has replaced may still get a late event.
        if (lock.held() != null) {
          all.put(holder, lock);
        }

        if (relies(inode, holder, lock)) {
          all.forEach((other, held) -> compare(inode, holder, lock, other, held));
        }
      }
    };
  }

  /** P13: a new lockd would not know the lease, and so not seal the file against this change. */
  void onChangeSent(SimHost from, ObjectContext change) {
    WatchedMount sender = byHost.get(from);
    if (sender != null && (!sender.isLeaseValid() || sender.isSuspended(change.getInode()))) {
      violated.accept(
          "inode " + change.getInode(),
          "P13 " + sender.host().name() + " sends a change though its leases have run out");
    }
  }

  /**
   * P6: returns the check that a request gets no grant of a term which had ended before it came.
   */
  Consumer<Reply> onArrived(String host) {
    long known = terms.getOrDefault(host, 0L);
    return reply -> {
      if (reply.hasRenewSession()) {
        terms.merge(host, reply.getRenewSession().getLockdTerm(), Math::max);
      } else if (reply.hasLeaseGrant() && reply.getLeaseGrant().getLockdTerm() < known) {
        violated.accept(host, "P6 a grant has a term below " + known);
      }
    };
  }

  void onClosing(long session) {
    closing.add(session);
  }

  /** P5: the news of a session's end may never arrive, so its mount must not need it. */
  void onEnded(long session, List<MountNode> mounts) {
    for (MountNode mount : mounts) {
      if (mount.session() == session && mount.isLeaseValid() && !closing.contains(session)) {
        violated.accept(
            "session " + session,
            "P5 " + mount.host().name() + " relies on a session that has ended");
      }
    }
  }

  private static boolean relies(long inode, Holder holder, EagerLock lock) {
    return holder.mount.run() == holder.run
        && holder.mount.isLeaseValid()
        && lock.held() != null
        && !lock.isLost()
        && !holder.mount.isSuspended(inode)
        && lock.state() != State.RELEASING;
  }

  private void compare(long inode, Holder one, EagerLock held, Holder two, EagerLock other) {
    boolean exclusive = held.held() == Mode.EXCLUSIVE || other.held() == Mode.EXCLUSIVE;
    if (!one.equals(two) && exclusive && relies(inode, two, other)) {
      violated.accept(
          "inode " + inode,
          "I1 " + words(one, held) + " and " + words(two, other) + " rely on a lease at once");
    }
  }

  private static String words(Holder holder, EagerLock lock) {
    return holder.mount.host().name() + " (" + lock.held() + " since " + lock.token() + ")";
  }
}
