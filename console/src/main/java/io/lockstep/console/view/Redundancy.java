package io.lockstep.console.view;

import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * How well the weakest replica set of a volume is off. Immutable.
 *
 * @param inStep replicas that are in step and answer
 * @param spareDisks so many more disks may fail, whichever they are, and writes go on
 * @param spareMachines the same for machines
 */
public record Redundancy(Condition condition, int inStep, int spareDisks, int spareMachines) {
  /** What a daemon fails together with. Daemons on one filesystem have one disk. */
  record Location(String machine, String disk) {}

  /** The worst first. */
  public enum Condition {
    DAMAGED,
    UNREADABLE,
    READ_ONLY,
    DEGRADED,
    SINGLE,
    COMPLETE
  }

  /**
   * @param members those of the volume
   * @param running the location of each daemon that answers, by the daemon's name
   */
  static Redundancy of(VolumeRow volume, List<MemberView> members, Map<String, Location> running) {
    int inStep = volume.getReplicas();
    int spareMachines = inStep - volume.getMinReplicas();
    int spareDisks = spareMachines;
    boolean writable = true;
    Map<Long, List<MemberView>> bySet =
        members.stream().collect(Collectors.groupingBy(MemberView::set));
    for (SetConfigMessage set : volume.getSetsList()) {
      // Lower than the volume's while the set gains replicas (P25).
      int needed = set.getMinReplicas();
      List<Location> locations =
          bySet.getOrDefault(set.getSet(), List.of()).stream()
              .filter(HealViews::isInStep)
              .map(member -> running.get(member.name()))
              .filter(Objects::nonNull)
              .toList();
      List<String> machines = locations.stream().map(Location::machine).toList();
      List<String> disks = locations.stream().map(Location::disk).toList();
      inStep = Math.min(inStep, locations.size());
      spareDisks = Math.min(spareDisks, spare(disks, needed));
      spareMachines = Math.min(spareMachines, spare(machines, needed));
      writable &= locations.size() >= needed;
    }
    boolean damaged = members.stream().anyMatch(member -> member.state().equals(HealViews.DAMAGED));
    return new Redundancy(
        damaged ? Condition.DAMAGED : condition(volume, inStep, writable),
        inStep,
        spareDisks,
        spareMachines);
  }

  private static Condition condition(VolumeRow volume, int inStep, boolean writable) {
    if (!writable) {
      return inStep == 0 ? Condition.UNREADABLE : Condition.READ_ONLY;
    }
    if (inStep < volume.getReplicas()) {
      return Condition.DEGRADED;
    }
    return inStep == 1 ? Condition.SINGLE : Condition.COMPLETE;
  }

  /**
   * How many machines, or disks, may fail if those with the most processes fail first.
   *
   * @param machines the machine of each process
   */
  static int spare(List<String> machines, int needed) {
    List<Integer> counts =
        machines.stream()
            .distinct()
            .map(each -> Collections.frequency(machines, each))
            .sorted(Comparator.reverseOrder())
            .toList();
    int left = machines.size();
    int spare = 0;
    while (spare < counts.size() && left - counts.get(spare) >= needed) {
      left -= counts.get(spare++);
    }
    return spare;
  }
}
