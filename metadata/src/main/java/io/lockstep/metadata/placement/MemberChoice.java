package io.lockstep.metadata.placement;

import io.lockstep.metadata.growth.SetChoice;
import io.lockstep.metadata.sets.PlacementRules.Place;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;

/**
 * Chooses the daemons of a new set: on different machines, spread over the zones, and on the disks
 * that will be the emptiest when their young sets have grown.
 *
 * <p>If members were combined freely, any three lost disks of a large cluster would have a set in
 * common. So a daemon that has enough partners for a quick repair repeats its combinations.
 *
 * <p>Confined to one decision.
 */
public final class MemberChoice {
  private static final int PARTNERS = 10;

  /** A known combination may be so much fuller than the best new one. */
  private static final double TOLERANCE = 0.05;

  private final Layout layout;

  /** Of the daemons that may be chosen. The lower, the better. */
  private final Map<Place, Double> loads = new LinkedHashMap<>();

  public MemberChoice(Layout layout, Predicate<UUID> allowed) {
    this.layout = layout;
    List<Disk> disks =
        layout.disks().stream()
            .filter(disk -> disk.place().takesReplicas() && allowed.test(disk.daemon()))
            .toList();
    long grownBytes =
        SetChoice.targetBytes(disks.stream().mapToLong(Disk::sizeBytes).min().orElse(0));
    disks.forEach(disk -> loads.put(disk.place(), load(disk, grownBytes)));
  }

  private double load(Disk disk, long grownBytes) {
    long growthBytes = grownBytes;
    if (layout.fill(disk) < SetChoice.CROWDED) {
      for (PlacedSet set : layout.setsOn(disk)) {
        growthBytes += Math.max(0, grownBytes - layout.bytes(set));
      }
    }
    return layout.fill(disk) + (double) growthBytes / disk.sizeBytes();
  }

  /** Returns fewer than {@code count} if too few machines are heard. */
  public List<Place> choose(int count) {
    List<Place> taken = new ArrayList<>();
    while (taken.size() < count) {
      Optional<Place> next =
          loads.keySet().stream()
              .filter(place -> place.isApartFrom(taken))
              .min(
                  Comparator.comparing(this::isUnfit)
                      .thenComparingLong(place -> place.inItsZone(taken))
                      .thenComparing(this::isCrowded)
                      .thenComparingDouble(loads::get));
      if (next.isEmpty()) {
        return taken;
      }
      taken.add(next.get());
    }
    return knownCombination(taken).orElse(taken);
  }

  private boolean isUnfit(Place place) {
    Disk disk = layout.disk(place.daemon());
    return disk.suspect() || layout.roomBytes(disk) <= 0;
  }

  private boolean isCrowded(Place place) {
    return layout.fill(layout.disk(place.daemon())) >= SetChoice.CROWDED;
  }

  private Optional<List<Place>> knownCombination(List<Place> best) {
    List<List<Place>> known =
        layout.setsOn(layout.disk(best.getFirst().daemon())).stream().map(layout::places).toList();
    if (known.stream().flatMap(List::stream).distinct().count() <= PARTNERS) {
      return Optional.empty();
    }
    return known.stream()
        .filter(places -> places.size() == best.size() && loads.keySet().containsAll(places))
        .filter(places -> places.stream().map(Place::host).distinct().count() == best.size())
        .filter(places -> places.stream().noneMatch(place -> isUnfit(place) || isCrowded(place)))
        .filter(places -> sharedZones(places) <= sharedZones(best))
        .filter(places -> highestLoad(places) <= highestLoad(best) + TOLERANCE)
        .min(Comparator.comparingDouble(this::highestLoad));
  }

  private static long sharedZones(List<Place> places) {
    return places.stream().mapToLong(place -> Math.max(1, place.inItsZone(places))).sum();
  }

  private double highestLoad(List<Place> places) {
    return places.stream().mapToDouble(loads::get).max().orElseThrow();
  }
}
