package io.lockstep.metadata.placement;

import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Retired;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/**
 * The forecast that the replicas of a disk would not all be rebuilt if it were lost. Immutable.
 *
 * @param bytes of the replicas without room
 * @param needsLargerDisk only a new disk in its machine could take them, and one of the same size
 *     is too small
 */
public record Loss(Place place, long bytes, boolean needsLargerDisk) {
  /** Each forecast reads all sets. The disks with the most bytes are the hardest to rebuild. */
  private static final int DISKS_MAX = 8;

  private static final UUID NEW_DISK = new UUID(-1, 0);

  /** Among the running disks, the worst first. */
  public static List<Loss> unfit(List<Disk> disks, List<PlacedSet> sets) {
    return disks.stream()
        .filter(disk -> disk.place().takesReplicas() && !disk.replicas().isEmpty())
        .sorted(Comparator.comparingLong(Disk::usedBytes).reversed())
        .limit(DISKS_MAX)
        .map(disk -> of(disk, disks, sets))
        .filter(loss -> loss.bytes > 0)
        .sorted(Comparator.comparingLong(Loss::bytes).reversed())
        .toList();
  }

  private static Loss of(Disk lost, List<Disk> disks, List<PlacedSet> sets) {
    List<Disk> left = new ArrayList<>(disks);
    left.set(left.indexOf(lost), lost.at(lost.place().with(new Retired(null, false))));
    // A set that lacks a copy already has a finding of its own. A repair takes a disk of any class.
    List<PlacedSet> own =
        sets.stream()
            .filter(set -> set.config().memberOn(lost.daemon()) != null)
            .filter(set -> set.config().members().size() >= set.replicas() && set.replicas() > 1)
            .map(set -> new PlacedSet(set.config(), set.replicas(), set.pinned()))
            .toList();
    Shortage shortage = Shortage.of(new Layout(left, own), _ -> true);
    if (!shortage.needsMachine()) {
      return new Loss(lost.place(), shortage.bytes(), false);
    }
    // A cluster with as many machines as replicas relies on a new disk.
    left.add(emptyLike(lost));
    return new Loss(lost.place(), Shortage.of(new Layout(left, own), _ -> true).bytes(), true);
  }

  private static Disk emptyLike(Disk disk) {
    Place old = disk.place();
    Place place =
        new Place(
            NEW_DISK,
            old.name(),
            1,
            true,
            disk.sizeBytes(),
            old.machine(),
            old.zone(),
            null,
            old.diskClass());
    return new Disk(place, 0, false, Map.of());
  }
}
