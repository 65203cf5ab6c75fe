package io.lockstep.metadata.server.sets;

import io.lockstep.core.ByteCounts;
import io.lockstep.metadata.placement.Disk;
import io.lockstep.metadata.placement.Layout;
import io.lockstep.metadata.placement.Loss;
import io.lockstep.metadata.placement.PlacedSet;
import io.lockstep.metadata.placement.Shortage;
import io.lockstep.metadata.sets.PlacementRules.Place;
import io.lockstep.metadata.sets.PlacementRules.Retired;
import io.lockstep.wire.message.UnfitRebuild;
import io.lockstep.wire.message.VolumeRecord;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Says why the disks could not carry out an operator's order, or a rebuild. Immutable. */
record RoomForecast(List<Disk> disks, Collection<LoggedSet> sets) {
  /** The running disks whose replicas would not fit elsewhere, the worst first. */
  List<UnfitRebuild> againstLosses() {
    return Loss.unfit(disks, sets.stream().map(LoggedSet::placed).toList()).stream()
        .map(loss ->
            UnfitRebuild.newBuilder()
                .setName(loss.place().name())
                .setBytes(loss.bytes())
                .setNeedsLargerDisk(loss.needsLargerDisk())
                .build())
        .toList();
  }

  /**
   * Whether more of the missing replicas fit on these disks than on {@code fuller} ones.
   *
   * @param leaving the daemons whose replicas are being replaced
   */
  boolean gainsOver(List<Disk> fuller, Set<UUID> leaving) {
    return missingOn(disks, leaving) < missingOn(fuller, leaving);
  }

  private int missingOn(List<Disk> all, Set<UUID> leaving) {
    List<Disk> retired =
        all.stream()
            .map(disk ->
                leaving.contains(disk.daemon())
                    ? disk.at(disk.place().with(new Retired(null, false)))
                    : disk)
            .toList();
    return Shortage.of(
            new Layout(retired, sets.stream().map(LoggedSet::placed).toList()), _ -> true)
        .replicas();
  }

  /** Null if all replicas of the daemon fit on others. */
  @Nullable String againstDrain(Place drained) {
    Place retired = drained.with(new Retired(null, false));
    Layout layout =
        new Layout(
            disks.stream()
                .map(disk -> disk.daemon().equals(drained.daemon()) ? disk.at(retired) : disk)
                .toList(),
            sets.stream().map(LoggedSet::placed).toList());
    Shortage shortage = Shortage.of(layout, set -> set.config().memberOn(drained.daemon()) != null);
    return shortage.replicas() == 0
        ? null
        : drained.name()
            + " cannot be emptied: "
            + describe(shortage)
            + onlyIn(
                sets.stream()
                    .filter(set -> set.config().memberOn(drained.daemon()) != null)
                    .map(LoggedSet::volume));
  }

  /** Null if the volume can have so many replicas. */
  @Nullable String againstReplicas(VolumeRecord volume, int replicas) {
    Set<Long> own = Set.copyOf(volume.getSetsList());
    Layout wanted =
        changed(own, set -> new PlacedSet(set.config(), replicas, set.pinned(), set.diskClass()));
    Shortage shortage = Shortage.of(wanted, set -> own.contains(set.id()));
    return shortage.replicas() == 0
        ? null
        : "volume '"
            + volume.getName()
            + "' cannot have "
            + replicas
            + " replicas: "
            + describe(shortage)
            + onlyIn(Stream.of(volume));
  }

  /** Null if all replicas of the volume fit on the disks of this class. */
  @Nullable String againstClass(VolumeRecord volume, String diskClass) {
    Set<Long> own = Set.copyOf(volume.getSetsList());
    Layout wanted =
        changed(own, set -> new PlacedSet(set.config(), set.replicas(), set.pinned(), diskClass));
    Shortage shortage = Shortage.inClasses(wanted, set -> own.contains(set.id()));
    String why =
        shortage.needsMachine()
            ? describe(shortage)
            : "room for "
                + ByteCounts.text(shortage.bytes())
                + " of replicas is missing, since moves keep disks under 95 % full;"
                + " delete files, or add disks: lockstep storage add DIR:"
                + diskClass;
    return shortage.replicas() == 0
        ? null
        : "volume '%s' does not fit into class %s: %s".formatted(volume.getName(), diskClass, why);
  }

  private Layout changed(Set<Long> own, UnaryOperator<PlacedSet> change) {
    return new Layout(
        disks,
        sets.stream()
            .map(LoggedSet::placed)
            .map(set -> own.contains(set.id()) ? change.apply(set) : set)
            .toList());
  }

  private static String onlyIn(Stream<VolumeRecord> volumes) {
    return volumes
        .map(volume -> volume.getOptions().getDiskClass())
        .filter(diskClass -> !diskClass.isEmpty())
        .distinct()
        .sorted()
        .map(diskClass -> "; a volume of class " + diskClass + " needs disks of that class")
        .collect(Collectors.joining());
  }

  private static String describe(Shortage shortage) {
    String room = ByteCounts.text(shortage.bytes());
    return shortage.needsMachine()
        ? "each replica of a file needs a machine of its own, and too few are running; start or add machines with "
            + room
            + " of room"
        : "room for "
            + room
            + " of replicas is missing; add a disk to a machine that does not have them, or delete files";
  }
}
