package io.lockstep.replication.losses;

import java.util.Collection;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The replica sets that may lack the room for a buffered write (P45). Writes to them bypass the
 * buffer, so that write(2) itself fails. A shell, for one, ignores the error of close(2).
 *
 * <p>The master knows of all sets, but a few seconds late. The members are current, but answer only
 * writes. A set counts as full while either says so.
 *
 * <p>Guarded by its concurrent set and its volatile field.
 */
public final class FullSets {
  private final Set<Long> byMembers = ConcurrentHashMap.newKeySet();
  private volatile Set<Long> byMaster = Set.of();

  public boolean contains(long set) {
    return byMaster.contains(set) || byMembers.contains(set);
  }

  /** The master has named all sets that are nearly full. */
  public void onTold(Collection<Long> sets) {
    byMaster = Set.copyOf(sets);
  }

  /** A member has little room left, or a buffered write has found none. */
  public void add(long set) {
    byMembers.add(set);
  }

  /** All members have taken a write, and have room for more. */
  public void onRoom(long set) {
    byMembers.remove(set);
  }
}
