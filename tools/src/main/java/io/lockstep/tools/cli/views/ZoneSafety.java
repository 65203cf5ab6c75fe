package io.lockstep.tools.cli.views;

import io.lockstep.tools.cli.views.ClusterViews.DaemonView;
import io.lockstep.tools.cli.views.ClusterViews.StatusView;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Whether work goes on if any one zone fails now. Immutable.
 *
 * @param sentence says so, or why not; empty = the cluster has no zones
 */
public record ZoneSafety(boolean mayFail, String sentence) {
  public static ZoneSafety of(ClusterStatusReply status, StatusView cluster) {
    List<DaemonView> daemons = cluster.daemons();
    Set<String> zones = new TreeSet<>(daemons.stream().map(DaemonView::zone).toList());
    zones.remove("");
    if (zones.isEmpty()) {
      return new ZoneSafety(false, "");
    }
    List<MasterView> voters = cluster.masters().stream().filter(MasterView::votes).toList();
    return unknown(daemons, voters)
        .or(() -> volumes(status, daemons, zones))
        .or(() -> masters(voters, daemons, zones))
        .map(sentence -> new ZoneSafety(false, sentence))
        .orElse(new ZoneSafety(true, "Any one zone may fail."));
  }

  private static Optional<String> unknown(List<DaemonView> daemons, List<MasterView> voters) {
    return Stream.concat(
            daemons.stream()
                .filter(each -> each.state() == ProcessState.RUNNING && each.zone().isEmpty())
                .map(each -> each.name() + " has no zone"),
            voters.stream()
                .filter(each -> zonesOf(each, daemons).isEmpty())
                .map(each -> each.named() + " is on a machine without a disk, and so has no zone"))
        .findFirst()
        .map(why -> "It is not known whether a zone may fail: " + why + ".");
  }

  private static Optional<String> volumes(
      ClusterStatusReply status, List<DaemonView> daemons, Set<String> zones) {
    Map<String, String> running = new HashMap<>();
    daemons.stream()
        .filter(each -> each.state() == ProcessState.RUNNING)
        .forEach(each -> running.put(each.name(), each.zone()));
    Map<Long, List<String>> inStep =
        HealViews.view(status, null).members().stream()
            .filter(member -> HealViews.isInStep(member) && running.containsKey(member.name()))
            .collect(
                Collectors.groupingBy(
                    HealViews.MemberView::set,
                    Collectors.mapping(member -> running.get(member.name()), Collectors.toList())));
    Optional<String> stopped = Optional.empty();
    for (VolumeRow volume : status.getVolumesList()) {
      if (!volume.getState().equals("LIVE")) {
        continue;
      }
      for (SetConfigMessage set : volume.getSetsList()) {
        List<String> held = inStep.getOrDefault(set.getSet(), List.of());
        String zone =
            Collections.max(
                zones, Comparator.comparingInt(each -> Collections.frequency(held, each)));
        int left = held.size() - Collections.frequency(held, zone);
        String files = "Without zone " + zone + ", files in volume " + volume.getName();
        if (left == 0) {
          return Optional.of(files + " would have no replica in step.");
        }
        if (left < set.getMinReplicas() && stopped.isEmpty()) {
          stopped = Optional.of(files + " would have too few replicas to be written.");
        }
      }
    }
    return stopped;
  }

  private static Optional<String> masters(
      List<MasterView> voters, List<DaemonView> daemons, Set<String> zones) {
    List<Set<String>> working =
        voters.stream()
            .filter(each -> each.state() == ProcessState.RUNNING && each.copies().isEmpty())
            .map(each -> zonesOf(each, daemons))
            .toList();
    return zones.stream()
        .filter(zone ->
            2 * working.stream().filter(its -> !its.contains(zone)).count() <= voters.size())
        .findFirst()
        .map(zone ->
            "Without zone "
                + zone
                + ", too few masters would be left: run one in each of three zones.");
  }

  /** A master has the name of its machine, or else the host of its disks. */
  private static Set<String> zonesOf(MasterView master, List<DaemonView> daemons) {
    boolean named = daemons.stream().anyMatch(each -> each.machine().equals(master.master()));
    return daemons.stream()
        .filter(each ->
            named
                ? each.machine().equals(master.master())
                : host(each.address()).equals(host(master.address())))
        .map(DaemonView::zone)
        .collect(Collectors.toSet());
  }

  private static String host(String address) {
    HostPort parsed = HostPort.parse(address);
    return parsed == null ? address : parsed.host();
  }
}
