package io.lockstep.metadata.placement;

import io.lockstep.metadata.growth.SetChoice;
import io.lockstep.metadata.sets.PlacementRules.Place;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Plans the moves that bring the replicas of each set into its class, and spread them over the
 * zones. Then it plans those that even out the disks: from the fullest to the emptiest, while two
 * differ by more than 10 points. Each move narrows the gap between its two disks, so none is undone
 * by the next. Confined to one round of decisions.
 */
final class Balance {
  private static final double GAP = 0.10;

  /** Files on a disk above this can soon not grow, so a smaller gap is worth a move. */
  private static final double NEARLY_FULL = 0.90;

  private static final double NEARLY_FULL_GAP = 0.03;

  /** A move may reverse a gap, if at most half of it is left. */
  private static final double OVERSHOOT = 1.5;

  /** Immutable. */
  record Move(PlacedSet set, Disk from, Disk to) {}

  private final Layout layout;
  private final Set<Long> movable;

  /**
   * @param movable the sets that may move; each moves once
   */
  Balance(Layout layout, Set<Long> movable) {
    this.layout = layout;
    this.movable = new HashSet<>(movable);
  }

  /** The moves, the most useful first. The layout counts them from now on. */
  List<Move> plan() {
    List<Disk> sources =
        new ArrayList<>(layout.disks().stream().filter(d -> d.place().takesReplicas()).toList());
    List<Disk> targets = new ArrayList<>(sources.stream().filter(d -> !d.suspect()).toList());
    List<Move> moves = new ArrayList<>();
    for (PlacedSet set : layout.sets()) {
      if (!set.diskClass().isEmpty() && movable.contains(set.id())) {
        intoClass(set, targets).ifPresent(move -> moves.add(counted(move)));
      }
    }
    List<Disk> zoned = targets.stream().filter(disk -> !disk.place().zone().isEmpty()).toList();
    for (PlacedSet set : layout.sets()) {
      if (!zoned.isEmpty() && movable.contains(set.id())) {
        spread(set, zoned).ifPresent(move -> moves.add(counted(move)));
      }
    }
    while (!sources.isEmpty()) {
      sources.sort(Comparator.comparingDouble(layout::fill));
      targets.sort(Comparator.comparingDouble(layout::fill));
      Move move = null;
      while (move == null && !sources.isEmpty()) {
        move = relieve(sources.removeLast(), targets);
      }
      if (move != null) {
        moves.add(counted(move));
        sources.add(move.from());
      }
    }
    return moves;
  }

  private Move counted(Move move) {
    movable.remove(move.set().id());
    layout.onGoing(move.from().daemon(), move.set());
    layout.onComing(move.to().daemon(), move.set());
    return move;
  }

  /** The best move of a replica that is outside its class. It may stay on its machine. */
  private Optional<Move> intoClass(PlacedSet set, List<Disk> targets) {
    List<Move> possible = new ArrayList<>();
    for (Place place : layout.places(set)) {
      if (!set.belongsOn(place)) {
        Disk from = layout.disk(place.daemon());
        List<Place> others = others(set, from);
        targets.stream()
            .filter(to -> layout.mayEnterClass(to, set, others))
            .forEach(to -> possible.add(new Move(set, from, to)));
      }
    }
    return possible.stream()
        .min(
            Comparator.comparingLong(
                    (Move move) -> move.to().place().inItsZone(others(set, move.from())))
                .thenComparing(move -> !layout.hasKin(move.to().daemon(), set))
                .thenComparingDouble(move -> layout.fillWith(move.to(), set)));
  }

  private List<Place> others(PlacedSet set, Disk from) {
    return layout.places(set).stream().filter(place -> !place.equals(from.place())).toList();
  }

  /** A move out of the zone with the most replicas of the set. Its files must be able to grow. */
  private Optional<Move> spread(PlacedSet set, List<Disk> targets) {
    List<Place> all = layout.places(set);
    Disk from =
        all.stream()
            .map(place -> layout.disk(place.daemon()))
            .max(
                Comparator.comparingLong((Disk disk) -> disk.place().inItsZone(all))
                    .thenComparingDouble(layout::fill))
            .orElseThrow();
    List<Place> others = others(set, from);
    long sharing = from.place().inItsZone(others);
    if (sharing == 0) {
      return Optional.empty();
    }
    return targets.stream()
        .filter(to -> to.place().inItsZone(others) < sharing && layout.mayJoin(to, set, others))
        .filter(to -> layout.fillWith(to, set) < SetChoice.CROWDED)
        .min(
            Comparator.comparingLong((Disk to) -> to.place().inItsZone(others))
                .thenComparing(to -> !layout.hasKin(to.daemon(), set))
                .thenComparingDouble(to -> layout.fillWith(to, set)))
        .map(to -> new Move(set, from, to));
  }

  /**
   * The largest replica of the disk that the emptiest possible target can take. No replica leaves
   * its kin for that: it would take more room than it frees.
   */
  private @Nullable Move relieve(Disk from, List<Disk> targets) {
    double fill = layout.fill(from);
    for (Disk to : targets) {
      double gap = fill - layout.fill(to);
      if (gap <= (fill > NEARLY_FULL ? NEARLY_FULL_GAP : GAP)) {
        break;
      }
      PlacedSet largest = null;
      for (PlacedSet set : layout.setsOn(from)) {
        if (layout.bytes(set) > (largest == null ? 0 : layout.bytes(largest))
            && movable.contains(set.id())
            && set.belongsOn(to.place())
            && narrows(gap, set, from, to)
            && (layout.hasKin(to.daemon(), set) || !layout.hasKin(from.daemon(), set))
            && staysSpread(set, from, to)) {
          largest = set;
        }
      }
      if (largest != null) {
        return new Move(largest, from, to);
      }
    }
    return null;
  }

  private boolean narrows(double gap, PlacedSet set, Disk from, Disk to) {
    double rise = (double) layout.bytesOn(to.daemon(), set) / to.sizeBytes();
    double fall = (double) layout.bytesOn(from.daemon(), set) / from.sizeBytes();
    return fall > 0 && rise < gap && rise + fall <= OVERSHOOT * gap;
  }

  private boolean staysSpread(PlacedSet set, Disk from, Disk to) {
    List<Place> others = others(set, from);
    return layout.mayJoin(to, set, others)
        && to.place().inItsZone(others) <= from.place().inItsZone(others);
  }
}
