package io.lockstep.lockd.lease;

import io.lockstep.core.Check;
import io.lockstep.core.Shares;
import io.lockstep.core.Token;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Holds what all inodes of one table share: the source of tokens, the ended ids, the counts against
 * the limits, and the effects of the transition. Confined to the agent of its table.
 */
final class LeaseLedger {
  private static final long QUERIES_PER_TERM = 1_000_000_000L;

  private record Place(long session, long inode) {}

  private record Ended(long lease, long atNs) {}

  final LeaseRules rules;
  final LeaseLimits limits;
  final SnapshotPoints cuts = new SnapshotPoints();

  /** Last ended id by session and inode (P4); the oldest end is first. */
  private final LinkedHashMap<Place, Ended> ended = new LinkedHashMap<>();

  /** Where each session holds or awaits a lease. */
  private final Map<Long, Set<Long>> inodesOf = new LinkedHashMap<>();

  private List<LeaseEffect> effects = new ArrayList<>();
  private long term;
  private long sequence;
  private long lastQuery;
  private final Shares<Long> waiters;
  private int leases;
  private int leasedInodes;
  private boolean granting;

  /** Replica sets that were away when this term settled what the earlier one had left. */
  private Set<Long> unswept = Set.of();

  LeaseLedger(LeaseRules rules, LeaseLimits limits) {
    this.rules = rules;
    this.limits = limits;
    this.waiters = new Shares<>(limits.waitersMax());
  }

  void emit(LeaseEffect effect) {
    effects.add(effect);
  }

  List<LeaseEffect> takeEffects() {
    List<LeaseEffect> taken = effects;
    effects = new ArrayList<>();
    return taken;
  }

  void begin(long newTerm) {
    Check.that(newTerm > 0, "term %d", newTerm);
    term = newTerm;
  }

  long term() {
    return term;
  }

  /** A token that is newer than all earlier ones, of any inode and any term (P6). */
  Token nextToken() {
    sequence++;
    return new Token(term, sequence);
  }

  Token newestToken() {
    return new Token(term, sequence);
  }

  /** A lease outlives its term, and a late answer must not fit a query of the next one. */
  long nextQuery() {
    lastQuery++;
    return term * QUERIES_PER_TERM + lastQuery;
  }

  boolean isGranting() {
    return granting;
  }

  void setGranting(boolean granting) {
    this.granting = granting;
  }

  Set<Long> unswept() {
    return unswept;
  }

  void setUnswept(Set<Long> unswept) {
    this.unswept = Set.copyOf(unswept);
  }

  /** Whether this session's share has room for one more request and its lease. */
  boolean mayQueue(long session) {
    return waiters.mayGrow(session)
        && Shares.mayGrow(inodesOf.getOrDefault(session, Set.of()).size(), freeFiles());
  }

  /** Whether a session that holds all the leases would be refused. */
  boolean isFull() {
    return !Shares.mayGrow(limits.leasesMax() - freeFiles(), freeFiles());
  }

  private long freeFiles() {
    return limits.leasesMax() - LeaseLimits.inFiles(leasedInodes, leases);
  }

  void countWaiters(long session, int change) {
    if (change > 0) {
      waiters.take(session, change);
    } else {
      waiters.giveBack(session, -change);
    }
  }

  /**
   * @param others whether other sessions hold the same inode
   */
  void countLeases(int change, boolean others) {
    leases += change;
    leasedInodes += others ? 0 : change;
    Check.that(leasedInodes >= 0 && leases >= leasedInodes, "%d leases", leases);
  }

  int waiters() {
    return (int) waiters.used();
  }

  int leases() {
    return leases;
  }

  /** The highest ended id of this session on this inode; 0 if none is remembered. */
  long lastEnded(long session, long inode) {
    Ended last = ended.get(new Place(session, inode));
    return last == null ? 0 : last.lease;
  }

  /** Remembers the end of this id and of all below it. */
  void remember(long session, long inode, long lease, long nowNs) {
    Place place = new Place(session, inode);
    Ended last = ended.remove(place);
    long highest = last == null ? lease : Math.max(last.lease, lease);
    ended.put(place, new Ended(highest, nowNs));
    if (ended.size() > limits.endedMax()) {
      ended.remove(ended.keySet().iterator().next());
    }
  }

  /** Forgets ends that are so old that no delayed message can refer to them. */
  void forgetOldEnds(long nowNs) {
    Iterator<Ended> oldest = ended.values().iterator();
    while (oldest.hasNext() && nowNs - oldest.next().atNs > limits.endedKeptNs()) {
      oldest.remove();
    }
  }

  void forgetEndsOf(long session) {
    ended.keySet().removeIf(place -> place.session == session);
  }

  void link(long session, long inode) {
    inodesOf.computeIfAbsent(session, _ -> new LinkedHashSet<>()).add(inode);
  }

  void unlink(long session, long inode) {
    Set<Long> inodes = inodesOf.get(session);
    if (inodes != null && inodes.remove(inode) && inodes.isEmpty()) {
      inodesOf.remove(session);
    }
  }

  /** A copy: the inodes where this session holds or awaits a lease. */
  List<Long> inodesOf(long session) {
    return List.copyOf(inodesOf.getOrDefault(session, Set.of()));
  }
}
