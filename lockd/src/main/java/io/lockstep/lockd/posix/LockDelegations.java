package io.lockstep.lockd.posix;

import io.lockstep.lockd.posix.LockRequest.Place;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Knows the files whose locks a mount grants itself, and when to recall them (P21). Confined to its
 * table.
 */
final class LockDelegations {
  /** A delegation is recalled after this time at the latest, so that listings show its locks. */
  private static final long LIFE_NS = 2_000_000_000L;

  private static final int DELEGATIONS_MAX = 10_000;

  /** One delegation. */
  static final class Delegation {
    /** The request that has brought it. Its operation is the id of the delegation. */
    final LockRequest request;

    /** The mount has closed a descriptor through which something was locked. */
    boolean closing;

    /** The locks are taken by force as soon as the mount reports them. */
    boolean cleared;

    private long recallNs;

    private Delegation(LockRequest request, long recallNs) {
      this.request = request;
      this.recallNs = recallNs;
    }

    FileLockEffect recall(boolean contended) {
      return new FileLockEffect.Recall(
          request.session(), request.inode(), request.operation(), contended);
    }
  }

  private final Map<Place, Delegation> byPlace = new LinkedHashMap<>();

  void maybeGrant(LockRequest request, long nowNs) {
    if (byPlace.size() < DELEGATIONS_MAX) {
      byPlace.putIfAbsent(request.place(), new Delegation(request, nowNs + LIFE_NS));
    }
  }

  /** Null if lockd decides there. */
  Delegation at(Place place) {
    return byPlace.get(place);
  }

  Collection<Delegation> all() {
    return byPlace.values();
  }

  void remove(Place place) {
    byPlace.remove(place);
  }

  void forget(long session) {
    all().removeIf(it -> it.request.session() == session);
  }

  void onClear(long session, List<FileLockEffect> effects) {
    for (Delegation it : all()) {
      if (it.request.session() == session) {
        it.cleared = true;
        effects.add(it.recall(true));
      }
    }
  }

  void onTick(long nowNs, List<FileLockEffect> effects) {
    for (Delegation it : all()) {
      if (nowNs - it.recallNs >= 0) {
        it.recallNs = nowNs + LIFE_NS;
        effects.add(it.recall(false));
      }
    }
  }
}
