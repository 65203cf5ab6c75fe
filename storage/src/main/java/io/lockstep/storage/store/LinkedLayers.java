package io.lockstep.storage.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.lockstep.storage.rows.Family;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Remembers which families of different replicas have hard links to the same layers, as a clone and
 * its origin do. Each start reads that from the disk again. It is only a hint, for heals and for
 * the placement of replicas. If there are too many links, the smallest layers are forgotten.
 *
 * <p>Guarded by its own lock.
 */
public final class LinkedLayers {
  /** About 12 MiB of memory. */
  private static final int LINKS_MAX = 65_536;

  private static final Comparator<Family> ORDER =
      (one, other) ->
          one.set() == other.set()
              ? Long.compareUnsigned(one.id(), other.id())
              : Long.compareUnsigned(one.set(), other.set());

  /**
   * What a replica has in common with others of this daemon. Immutable.
   *
   * @param kin the lowest set that has these bytes, which may be its own
   */
  public record Common(long kin, long bytes) {}

  private record Layer(long bytes, List<Family> families) {}

  private final Object lock = new Object();

  @GuardedBy("lock")
  private final Map<Long, Layer> layers = new HashMap<>();

  @GuardedBy("lock")
  private final NavigableMap<Family, Set<Long>> byFamily = new TreeMap<>(ORDER);

  @GuardedBy("lock")
  private int links;

  /** Smaller layers are not remembered. */
  @GuardedBy("lock")
  private long bytesMin;

  /** Null after a change. */
  @GuardedBy("lock")
  private @Nullable Map<Long, Common> common;

  LinkedLayers() {}

  /** The family has this layer, which takes at most so many bytes. */
  void add(Family family, long layer, long bytes) {
    synchronized (lock) {
      Layer known = layers.get(layer);
      if (known != null && bytes < known.bytes) {
        layers.put(layer, new Layer(bytes, known.families));
        common = null;
      }
      if (bytes >= bytesMin && byFamily.computeIfAbsent(family, _ -> new HashSet<>()).add(layer)) {
        layers
            .computeIfAbsent(layer, _ -> new Layer(bytes, new ArrayList<>(2)))
            .families
            .add(family);
        links++;
        common = null;
      }
      while (links > LINKS_MAX) {
        bytesMin = 2 * bytesMin + 1;
        for (Map.Entry<Long, Layer> each : Map.copyOf(layers).entrySet()) {
          if (each.getValue().bytes < bytesMin) {
            for (Family holder : List.copyOf(each.getValue().families)) {
              remove(holder, each.getKey());
            }
          }
        }
      }
    }
  }

  /** Forgets layers of a family. */
  void remove(Family family, Set<Long> gone) {
    synchronized (lock) {
      for (long layer : gone) {
        remove(family, layer);
      }
    }
  }

  @GuardedBy("lock")
  private void remove(Family family, long layer) {
    Set<Long> own = byFamily.get(family);
    if (own != null && own.remove(layer)) {
      layers.get(layer).families.remove(family);
      layers.computeIfPresent(layer, (_, rest) -> rest.families.isEmpty() ? null : rest);
      byFamily.remove(family, Set.of());
      links--;
      common = null;
    }
  }

  /** The replica is deleted. Returns the families that have shared layers with it. */
  public Set<Family> forget(long set) {
    Set<Family> kin = new TreeSet<>(ORDER);
    for (Family family : familiesIn(set)) {
      kin.addAll(kinOf(family));
      remove(family, layersOf(family));
    }
    return kin;
  }

  List<Family> familiesIn(long set) {
    synchronized (lock) {
      return List.copyOf(
          byFamily.subMap(new Family(set, 0), true, new Family(set, -1), true).keySet());
    }
  }

  Set<Long> layersOf(Family family) {
    synchronized (lock) {
      return new HashSet<>(byFamily.getOrDefault(family, Set.of()));
    }
  }

  /** The families of other replicas that have one of its layers, the lowest set first. */
  List<Family> kinOf(Family family) {
    Set<Family> kin = new TreeSet<>(ORDER);
    synchronized (lock) {
      for (long layer : byFamily.getOrDefault(family, Set.of())) {
        kin.addAll(layers.get(layer).families);
      }
    }
    return kin.stream().filter(other -> other.set() != family.set()).toList();
  }

  /** By set. If a replica shares with several groups of others, only the largest part counts. */
  public Map<Long, Common> common() {
    synchronized (lock) {
      if (common == null) {
        common = count(layers);
      }
      return common;
    }
  }

  private static Map<Long, Common> count(Map<Long, Layer> layers) {
    Map<Long, Map<Long, Long>> parts = new HashMap<>();
    for (Layer layer : layers.values()) {
      List<Long> sets = layer.families.stream().sorted(ORDER).map(Family::set).distinct().toList();
      for (int i = 0; i < sets.size() && sets.size() > 1; i++) {
        parts
            .computeIfAbsent(sets.get(i), _ -> new TreeMap<>())
            .merge(sets.getFirst(), layer.bytes, Long::sum);
      }
    }
    Map<Long, Common> largest = new HashMap<>();
    parts.forEach((set, byKin) ->
        byKin.forEach((kin, bytes) ->
            largest.merge(set, new Common(kin, bytes), (a, b) -> a.bytes >= b.bytes ? a : b)));
    return Map.copyOf(largest);
  }
}
