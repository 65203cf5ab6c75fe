package io.lockstep.console.view;

import io.lockstep.tools.cli.views.ClusterViews.StatusView;
import io.lockstep.tools.cli.views.HealViews;
import io.lockstep.tools.cli.views.HealViews.MemberView;
import io.lockstep.tools.cli.views.ZoneSafety;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.ListMovesReply;
import io.lockstep.wire.message.ReplicaRow;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.VolumeRow;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** All that the pages show of one moment. Immutable. */
public record Figures(
    Safety safety,
    List<MachineView> machines,
    RepairView repairs,
    Map<String, VolumeDetail> volumes,
    LocksView locks) {
  /**
   * @param findings how many things {@code doctor} has found
   */
  public static Figures of(
      ClusterStatusReply status,
      StatusView cluster,
      ListMovesReply moves,
      LocksView locks,
      int findings) {
    HealViews.HealView heal = HealViews.view(status, null);
    List<MachineView> machines = MachineView.of(status, cluster, heal.members(), moves);
    Map<String, Redundancy.Location> running = new HashMap<>();
    for (MachineView machine : machines) {
      machine.disks().stream()
          .map(MachineView.DiskView::daemon)
          .filter(daemon -> daemon.state() == ProcessState.RUNNING)
          .forEach(daemon ->
              running.put(
                  daemon.name(), new Redundancy.Location(machine.name(), daemon.filesystem())));
    }
    Map<Long, List<ScrubRow>> scrubs =
        status.getDaemonsList().stream()
            .flatMap(daemon -> daemon.getReplicasList().stream())
            .collect(
                Collectors.groupingBy(
                    ReplicaRow::getSet,
                    Collectors.mapping(ReplicaRow::getScrub, Collectors.toList())));
    Map<Long, List<MemberView>> bySet =
        heal.members().stream().collect(Collectors.groupingBy(MemberView::set));
    Map<String, VolumeDetail> volumes = new TreeMap<>();
    Map<String, Redundancy> live = new HashMap<>();
    for (VolumeRow row : status.getVolumesList()) {
      List<MemberView> members =
          row.getSetsList().stream()
              .flatMap(set -> bySet.getOrDefault(set.getSet(), List.of()).stream())
              .toList();
      VolumeDetail volume = VolumeDetail.of(row, members, running, scrubs, cluster.mounts());
      // A volume that is being deleted may share its name with a new one.
      volumes.putIfAbsent(row.getName(), volume);
      if (row.getState().equals("LIVE")) {
        volumes.put(row.getName(), volume);
        live.put(row.getName(), volume.summary().redundancy());
      }
    }
    return new Figures(
        Safety.of(live, machines, findings, ZoneSafety.of(status, cluster)),
        machines,
        RepairView.of(status, heal, moves),
        volumes,
        locks);
  }
}
