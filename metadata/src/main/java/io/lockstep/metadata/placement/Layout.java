package io.lockstep.metadata.placement;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.metadata.sets.PlacementRules.Place;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The disks of the cluster as they will be when the copies that are under way have ended. Without
 * that, all decisions of one moment would choose the same emptiest disk.
 *
 * <p>The sets of a clone and of its origin are kin. What they have in common takes room only once
 * on each disk, so they go to the same disks.
 *
 * <p>Made for one round of decisions, and confined to it.
 */
public final class Layout {
  /** A replica that filled its class to the brim would drop out at its next write. */
  private static final double CLASS_FILL_MAX = 0.95;

  /** A disk is preferred for its kin if a replica takes less than this part of its size there. */
  private static final double KIN_SHARE_MAX = 0.8;

  private record Kin(UUID daemon, long set) {}

  private final Map<UUID, Disk> disks = new LinkedHashMap<>();
  private final Map<UUID, Place> places = new HashMap<>();
  private final List<PlacedSet> sets;
  private final Map<UUID, List<PlacedSet>> setsByDaemon = new HashMap<>();
  private final Map<Long, Long> setBytes = new HashMap<>();

  /** Of each set with kin, the replica in step that knows the lowest kin. */
  private final Map<Long, Disk.Replica> sharing = new HashMap<>();

  /** The sets with kin that each daemon has or gets. */
  private final Map<Kin, Set<Long>> kin = new HashMap<>();

  private final Map<UUID, Long> comingBytes = new HashMap<>();
  private final Map<UUID, Long> goingBytes = new HashMap<>();

  public Layout(Collection<Disk> all, List<PlacedSet> sets) {
    this.sets = sets;
    for (Disk disk : all) {
      disks.put(disk.daemon(), disk);
      places.put(disk.daemon(), disk.place());
    }
    for (PlacedSet set : sets) {
      long bytes =
          set.config().readers().stream().mapToLong(m -> replica(set, m).bytes()).max().orElse(0);
      setBytes.put(set.id(), bytes);
      set.config().readers().stream()
          .map(member -> replica(set, member))
          .filter(replica -> replica.commonBytes() > 0)
          .min(
              Comparator.comparing(Disk.Replica::kin, Long::compareUnsigned)
                  .thenComparingLong(replica -> -replica.commonBytes()))
          .ifPresent(replica -> sharing.put(set.id(), replica));
      set.config().readers().forEach(member -> noteKin(member.daemon(), set));
    }
    for (PlacedSet set : sets) {
      for (Member member : set.config().members()) {
        setsByDaemon.computeIfAbsent(member.daemon(), _ -> new ArrayList<>()).add(set);
        // The last heartbeat of a member in step may be from the middle of its heal.
        if (member.mode() != MemberMode.RW || replica(set, member).epoch() < set.config().epoch()) {
          long lacking = Math.max(0, bytes(set) - replica(set, member).bytes());
          comingBytes.merge(
              member.daemon(), Math.min(lacking, bytesOn(member.daemon(), set)), Long::sum);
          noteKin(member.daemon(), set);
        }
      }
    }
    all.forEach(this::countFormerReplicas);
  }

  /** A replica whose member has left is about to be deleted. */
  private void countFormerReplicas(Disk disk) {
    Map<Long, Disk.Replica> former = new HashMap<>(disk.replicas());
    setsOn(disk).forEach(set -> former.remove(set.id()));
    former.keySet().retainAll(setBytes.keySet());
    former
        .values()
        .forEach(replica ->
            goingBytes.merge(
                disk.daemon(), Math.max(0, replica.bytes() - replica.commonBytes()), Long::sum));
  }

  Collection<Disk> disks() {
    return disks.values();
  }

  @Nullable Disk disk(UUID daemon) {
    return disks.get(daemon);
  }

  Map<UUID, Place> places() {
    return places;
  }

  /** Those of the members whose daemons are known. */
  List<Place> places(PlacedSet set) {
    return set.config().members().stream()
        .map(member -> places.get(member.daemon()))
        .filter(Objects::nonNull)
        .toList();
  }

  List<PlacedSet> sets() {
    return sets;
  }

  List<PlacedSet> setsOn(Disk disk) {
    return setsByDaemon.getOrDefault(disk.daemon(), List.of());
  }

  Disk.Replica replica(PlacedSet set, Member member) {
    Disk disk = disks.get(member.daemon());
    return disk == null ? Disk.Replica.NONE : disk.replica(set.id());
  }

  boolean isHeard(Member member) {
    Place place = places.get(member.daemon());
    return place != null && place.heard();
  }

  /** The members that another one can copy from. */
  List<Member> sources(PlacedSet set) {
    return set.config().readers().stream()
        .filter(member -> isHeard(member) && !replica(set, member).lost())
        .toList();
  }

  /** The size of the largest replica in step. */
  long bytes(PlacedSet set) {
    return setBytes.get(set.id());
  }

  /** The room that a replica of the set takes on this daemon, beside those of its kin. */
  long bytesOn(UUID daemon, PlacedSet set) {
    Disk.Replica own = sharing.get(set.id());
    if (own == null) {
      return bytes(set);
    }
    long common =
        kin.getOrDefault(new Kin(daemon, own.kin()), Set.of()).stream()
            .filter(other -> other != set.id())
            .mapToLong(other -> Math.min(own.commonBytes(), sharing.get(other).commonBytes()))
            .max()
            .orElse(0);
    return Math.max(0, bytes(set) - common);
  }

  /** Whether the daemon saves so much room by the set's kin that this counts more than its fill. */
  boolean hasKin(UUID daemon, PlacedSet set) {
    return bytesOn(daemon, set) < KIN_SHARE_MAX * bytes(set);
  }

  private void noteKin(UUID daemon, PlacedSet set) {
    Disk.Replica own = sharing.get(set.id());
    if (own != null) {
      kin.computeIfAbsent(new Kin(daemon, own.kin()), _ -> new HashSet<>()).add(set.id());
    }
  }

  /** From 0 to 1. */
  double fill(Disk disk) {
    long bytes =
        disk.usedBytes()
            + comingBytes.getOrDefault(disk.daemon(), 0L)
            - goingBytes.getOrDefault(disk.daemon(), 0L);
    return (double) bytes / disk.sizeBytes();
  }

  /** What is about to leave the disk makes no room yet. */
  long roomBytes(Disk disk) {
    return disk.place().freeBytes() - comingBytes.getOrDefault(disk.daemon(), 0L);
  }

  /** Whether the disk may get a replica of the set, beside those on {@code taken}. */
  boolean mayJoin(Disk disk, PlacedSet set, List<Place> taken) {
    return set.belongsOn(disk.place()) && canHold(disk, set, taken);
  }

  /** The same for a replica that moves into its class. */
  boolean mayEnterClass(Disk disk, PlacedSet set, List<Place> taken) {
    return mayJoin(disk, set, taken) && fillWith(disk, set) < CLASS_FILL_MAX;
  }

  private boolean canHold(Disk disk, PlacedSet set, List<Place> taken) {
    return disk.place().takesReplicas()
        && roomBytes(disk) > bytesOn(disk.daemon(), set)
        && set.config().memberOn(disk.daemon()) == null
        && disk.place().isApartFrom(taken);
  }

  /** The fill of the disk with one more replica of the set. */
  double fillWith(Disk disk, PlacedSet set) {
    return fill(disk) + (double) bytesOn(disk.daemon(), set) / disk.sizeBytes();
  }

  /** The best disk for one more replica of the set, beside those on {@code taken}. */
  Optional<Disk> target(PlacedSet set, List<Place> taken, Predicate<UUID> idle) {
    return best(disks().stream().filter(disk -> mayJoin(disk, set, taken)), set, taken, idle);
  }

  /** The same for a replica that moves into its class. */
  Optional<Disk> classTarget(PlacedSet set, List<Place> taken) {
    return best(
        disks().stream().filter(disk -> mayEnterClass(disk, set, taken)), set, taken, _ -> true);
  }

  /** The same for a repair, which borrows another class if its own has no sound disk (P23). */
  Optional<Disk> repairTarget(PlacedSet set, List<Place> taken, Predicate<UUID> idle) {
    return best(disks().stream().filter(disk -> canHold(disk, set, taken)), set, taken, idle);
  }

  private Optional<Disk> best(
      Stream<Disk> candidates, PlacedSet set, List<Place> taken, Predicate<UUID> idle) {
    return candidates.min(
        Comparator.comparing(Disk::suspect)
            .thenComparing(disk -> !set.belongsOn(disk.place()))
            .thenComparingLong(disk -> disk.place().inItsZone(taken))
            .thenComparing(disk -> !hasKin(disk.daemon(), set))
            .thenComparing(disk -> !idle.test(disk.daemon()))
            .thenComparingDouble(disk -> fillWith(disk, set)));
  }

  void onComing(UUID daemon, PlacedSet set) {
    comingBytes.merge(daemon, bytesOn(daemon, set), Long::sum);
    noteKin(daemon, set);
  }

  void onGoing(UUID daemon, PlacedSet set) {
    goingBytes.merge(daemon, bytesOn(daemon, set), Long::sum);
  }
}
