package io.lockstep.lockd.lease;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Records which sessions hold which directories, and shares the room for those leases.
 *
 * <p>Leases are granted to whoever asks, until seven eighths of the room are used. The rest is for
 * sessions that hold clearly fewer than the largest holder, and the largest holders are asked to
 * make up for that. So it does not matter which mount came first, and a mount that gives nothing
 * back cannot take the last eighth.
 *
 * <p>Guarded by the owner of its table.
 */
final class NameHolders {
  /** Bounds the messages of one {@link #trim}. */
  private static final int TRIMMED_MAX = 512;

  // Each record keeps its id in a box, which all maps then share.
  private record Directory(Long id, Map<Long, NameLease> holders) {}

  /** The oldest lease is first. */
  private record Session(Long id, Set<Long> directories) {}

  /** In leases. A directory takes as much heap as a lease on it. */
  private final long capacity;

  private final Map<Long, Directory> directories = new HashMap<>();
  private final Map<Long, Session> sessions = new HashMap<>();
  private int leases;

  /** What the largest holder has; too high until the next {@link #trim}, if it has released. */
  private int largest;

  /**
   * @param directoriesMax how many directories fit, if each has one holder
   */
  NameHolders(int directoriesMax) {
    this.capacity = 2L * directoriesMax;
  }

  int leases() {
    return leases;
  }

  Set<Long> directories() {
    return directories.keySet();
  }

  /** By session. */
  Map<Long, NameLease> of(long directory) {
    Directory held = directories.get(directory);
    return held == null ? Map.of() : held.holders;
  }

  /** Whether so much room is used that mounts cache less than they would. */
  boolean isCrowded() {
    return excess() > -capacity / 16;
  }

  boolean needsTrim() {
    return excess() > 0;
  }

  private long used() {
    return (long) leases + directories.size();
  }

  private long excess() {
    return used() - (capacity - capacity / 8);
  }

  private boolean isAmongLargest(int held) {
    return held >= largest - largest / 8;
  }

  /** Adds a lease of a session that has none there. False if there is no room for it. */
  boolean tryAdd(long session, long directory, NameLease lease) {
    Session holder = sessions.get(session);
    int held = holder == null ? 0 : holder.directories.size();
    int cost = directories.containsKey(directory) ? 1 : 2;
    if (used() + cost > capacity || (excess() + cost > 0 && isAmongLargest(held))) {
      return false;
    }
    holder = sessions.computeIfAbsent(session, id -> new Session(id, new LinkedHashSet<>()));
    Directory place =
        directories.computeIfAbsent(directory, id -> new Directory(id, new HashMap<>(2)));
    place.holders.put(holder.id, lease);
    holder.directories.add(place.id);
    leases++;
    largest = Math.max(largest, held + 1);
    return true;
  }

  /** Removes a lease that exists. */
  void remove(long session, long directory) {
    Set<Long> held = sessions.get(session).directories;
    held.remove(directory);
    if (held.isEmpty()) {
      sessions.remove(session);
    }
    Map<Long, NameLease> holders = of(directory);
    holders.remove(session);
    if (holders.isEmpty()) {
      directories.remove(directory);
    }
    leases--;
  }

  void removeAll(long session) {
    Session holder = sessions.get(session);
    if (holder != null) {
      List.copyOf(holder.directories).forEach(directory -> remove(session, directory));
    }
  }

  void clear() {
    directories.clear();
    sessions.clear();
    leases = 0;
    largest = 0;
  }

  /**
   * Recalls the oldest leases of the largest holders, if too much room is used. Nothing waits for
   * these recalls, so none is remembered or repeated: the next call names further leases.
   */
  List<LeaseEffect> trim() {
    List<Session> bySize = new ArrayList<>(sessions.values());
    bySize.sort(Comparator.comparingInt(each -> -each.directories.size()));
    largest = bySize.isEmpty() ? 0 : bySize.getFirst().directories.size();
    List<LeaseEffect> recalls = new ArrayList<>();
    long wanted = Math.min(TRIMMED_MAX, excess());
    for (Session holder : bySize) {
      Set<Long> held = holder.directories;
      for (int left = held.size(); recalls.size() < wanted && isAmongLargest(left); left--) {
        Long oldest = held.iterator().next();
        held.remove(oldest);
        held.add(oldest);
        recalls.add(
            new LeaseEffect.RecallNames(holder.id, oldest, of(oldest).get(holder.id).lease));
      }
    }
    return recalls;
  }
}
