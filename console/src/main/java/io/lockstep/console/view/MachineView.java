package io.lockstep.console.view;

import io.lockstep.tools.cli.views.ClusterViews.DaemonView;
import io.lockstep.tools.cli.views.ClusterViews.StatusView;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.HostPort;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.MoveRow;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** The masters and disks of one machine. Immutable. */
public record MachineView(
    String name, String zone, List<MasterView> masters, List<DiskView> disks) {
  /**
   * @param state that of its process unless it runs; else the worst of its replicas, draining or
   *     slow
   * @param draining an operator has ordered it, whatever the state
   */
  public record DiskView(DaemonView daemon, int replicas, String state, boolean draining) {}

  private static final List<String> WORST_FIRST =
      List.of(
          HealViews.LOST,
          HealViews.DAMAGED,
          HealViews.FULL,
          HealViews.CLOSED,
          "out of step",
          "healing",
          "waiting",
          "verifying");

  /** Processes that name no machine, as in a quickstart, are grouped by their host. */
  static List<MachineView> of(
      ClusterStatusReply status,
      StatusView cluster,
      List<MemberView> members,
      ListMovesReply moves) {
    Map<String, List<String>> states =
        members.stream()
            .collect(
                Collectors.groupingBy(
                    MemberView::name, Collectors.mapping(MemberView::state, Collectors.toList())));
    Set<String> leaving =
        moves.getMovesList().stream().map(MoveRow::getName).collect(Collectors.toSet());
    Set<String> ordered =
        status.getDaemonsList().stream()
            .filter(DaemonRow::getRetiring)
            .map(DaemonRow::getName)
            .collect(Collectors.toSet());
    Set<String> slow =
        status.getDaemonsList().stream()
            .filter(DaemonRow::hasSlow)
            .map(DaemonRow::getName)
            .collect(Collectors.toSet());
    Map<String, MachineView> machines = new TreeMap<>();
    Map<String, String> byHost = new HashMap<>();
    for (DaemonView daemon : cluster.daemons()) {
      String name = daemon.machine().isEmpty() ? host(daemon.address()) : daemon.machine();
      byHost.putIfAbsent(host(daemon.address()), name);
      List<String> own = states.getOrDefault(daemon.name(), List.of());
      boolean draining = ordered.contains(daemon.name());
      String working = slow.contains(daemon.name()) ? "slow" : "clean";
      String idle = draining && own.isEmpty() ? "drained" : working;
      String state =
          daemon.state() != ProcessState.RUNNING
              ? daemon.state().toString()
              : WORST_FIRST.stream()
                  .filter(own::contains)
                  .findFirst()
                  .orElse(leaving.contains(daemon.name()) ? "draining" : idle);
      machines
          .computeIfAbsent(name, key -> empty(key, daemon.zone()))
          .disks
          .add(new DiskView(daemon, own.size(), state, draining));
    }
    for (MasterView master : cluster.masters()) {
      String host = host(master.address());
      String name =
          machines.containsKey(master.master()) ? master.master() : byHost.getOrDefault(host, host);
      machines.computeIfAbsent(name, key -> empty(key, "")).masters.add(master);
    }
    return List.copyOf(machines.values());
  }

  private static MachineView empty(String name, String zone) {
    return new MachineView(name, zone, new ArrayList<>(), new ArrayList<>());
  }

  private static String host(String address) {
    HostPort parsed = HostPort.parse(address);
    return parsed == null ? "unknown" : parsed.host();
  }
}
