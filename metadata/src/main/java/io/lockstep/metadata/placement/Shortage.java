package io.lockstep.metadata.placement;

import io.lockstep.metadata.sets.PlacementRules.Place;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Predicate;

/**
 * The replicas that an order would need, and for which no disk has room. This is a forecast: it
 * places them as the {@link Planner} would, at their present sizes. Immutable.
 *
 * @param bytes of those replicas
 * @param needsMachine some have no disk at all, because each running machine has a replica of their
 *     set
 */
public record Shortage(int replicas, long bytes, boolean needsMachine) {
  public static final Shortage NONE = new Shortage(0, 0, false);

  /** Stands for the disks that an operator would have to add. */
  private static final UUID ELSEWHERE = new UUID(-1, -1);

  /**
   * @param layout as it would be with the order; this uses it up
   * @param ordered the sets that the order is about; the others get their room first
   */
  public static Shortage of(Layout layout, Predicate<PlacedSet> ordered) {
    return forecast(layout, ordered, /* intoClass= */ false);
  }

  /** The same if all replicas that are outside their classes have to move, too. */
  public static Shortage inClasses(Layout layout, Predicate<PlacedSet> ordered) {
    return forecast(layout, ordered, /* intoClass= */ true);
  }

  private static Shortage forecast(Layout layout, Predicate<PlacedSet> ordered, boolean intoClass) {
    layout.sets().stream().filter(ordered.negate()).forEach(set -> place(layout, set, intoClass));
    return layout.sets().stream()
        .filter(ordered)
        .map(set -> place(layout, set, intoClass))
        .reduce(NONE, Shortage::plus);
  }

  private static Shortage place(Layout layout, PlacedSet set, boolean intoClass) {
    List<Place> taken = new ArrayList<>(layout.places(set));
    boolean entering = intoClass && !taken.stream().allMatch(set::belongsOn);
    taken.removeIf(place -> place.retirement() != null || (intoClass && !set.belongsOn(place)));
    while (taken.size() < set.replicas()) {
      Optional<Disk> target =
          entering ? layout.classTarget(set, taken) : layout.target(set, taken, _ -> true);
      if (target.isEmpty()) {
        int missing = set.replicas() - taken.size();
        long machines =
            layout.places().values().stream()
                .filter(place -> place.takesReplicas() && place.isApartFrom(taken))
                .filter(set::belongsOn)
                .map(Place::host)
                .distinct()
                .count();
        long bytes = layout.bytesOn(ELSEWHERE, set);
        // Its kin would follow it to the disk that is missing.
        layout.onComing(ELSEWHERE, set);
        return new Shortage(missing, missing * bytes, machines < missing);
      }
      layout.onComing(target.get().daemon(), set);
      taken.add(target.get().place());
    }
    return NONE;
  }

  private Shortage plus(Shortage other) {
    return new Shortage(
        replicas + other.replicas, bytes + other.bytes, needsMachine || other.needsMachine);
  }
}
