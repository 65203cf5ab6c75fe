package io.lockstep.tools.cli.views;

import io.lockstep.core.Build;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.NextStep;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MasterViews.MasterView;
import io.lockstep.tools.cli.views.MountViews.MountView;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.Probe;
import io.lockstep.tools.mounts.MountProbe;
import io.lockstep.tools.records.ProcessState;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.DaemonRow;
import io.lockstep.wire.message.ForeignDaemonRow;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The processes and volumes of a cluster, as {@code cluster status} shows them. Immutable. */
public final class ClusterViews {
  private ClusterViews() {}

  /**
   * @param freeBytes what volumes may still fill
   * @param usedBytes by all users of the disk
   * @param filesystem equal for the processes that share one
   */
  public record DaemonView(
      String name,
      String daemon,
      String address,
      ProcessState state,
      boolean alive,
      long heardMsAgo,
      String version,
      String machine,
      String zone,
      String diskClass,
      long capacityBytes,
      long freeBytes,
      long usedBytes,
      String filesystem,
      @Nullable DownView down) {
    public static DaemonView of(DaemonRow row, ProcessState state) {
      return new DaemonView(
          Words.name(row.getName(), row.getDaemon()),
          Words.id(row.getDaemon()),
          row.getAddress(),
          state,
          row.getAlive(),
          row.getHeardMsAgo(),
          Build.parse(row.getVersion()).version(),
          row.getMachine(),
          row.getZone(),
          row.getDiskClass(),
          row.getCapacityBytes(),
          row.getFreeBytes(),
          row.getUsedBytes() > 0 ? row.getUsedBytes() : row.getCapacityBytes() - row.getFreeBytes(),
          row.getInodes().getDisk().isEmpty()
              ? Words.id(row.getDaemon())
              : row.getInodes().getDisk(),
          DownView.of(row.getDown()));
    }
  }

  /** A storage daemon that the master refused because it belongs to another cluster. */
  public record ForeignView(String daemon, String cluster, long refusals, long refusedMsAgo) {
    public static ForeignView of(ForeignDaemonRow row) {
      return new ForeignView(
          Words.id(row.getDaemon()),
          String.format(Locale.ROOT, "%016x", row.getCluster()),
          row.getRefusals(),
          row.getRefusedMsAgo());
    }
  }

  public record StatusView(
      String cluster,
      String version,
      int level,
      String leader,
      long appliedIndex,
      long lockdTerm,
      boolean inGrace,
      long leases,
      List<MasterView> masters,
      List<DaemonView> daemons,
      List<ForeignView> foreignDaemons,
      List<VolumeViews.VolumeView> volumes,
      List<MountView> mounts) {}

  /** Probes all daemons at once. One that the master does not hear counts as not answering. */
  private static List<ProcessState> states(AdminConnection connection, List<DaemonRow> rows) {
    List<Probe> probes =
        rows.stream().map(row -> Probe.storage(connection, row.getAddress())).toList();
    List<ProcessState> states = new ArrayList<>();
    for (int i = 0; i < rows.size(); i++) {
      ProcessState state = probes.get(i).await();
      boolean unheard = state == ProcessState.RUNNING && !rows.get(i).getAlive();
      states.add(unheard ? ProcessState.NOT_ANSWERING : state);
    }
    return states;
  }

  public static LastCopies lastCopies(StatusView view) {
    return new LastCopies(
        view.volumes(),
        view.daemons().stream()
            .filter(daemon -> daemon.state() == ProcessState.RUNNING)
            .map(DaemonView::name)
            .collect(Collectors.toSet()));
  }

  /** What is not well. */
  public static List<Finding> ill(StatusView view) throws UserError {
    List<Finding> ill = new ArrayList<>(MasterViews.ill(view.masters()));
    for (DaemonView daemon : view.daemons()) {
      if (daemon.state() != ProcessState.RUNNING && daemon.down() != null) {
        ill.add(
            DownFindings.daemon(
                daemon.name(),
                daemon.state(),
                daemon.down(),
                Remedies.on(daemon.machine(), view.leader()).inClass(daemon.diskClass()),
                lastCopies(view)));
      } else if (daemon.state() != ProcessState.RUNNING) {
        String next =
            Remedies.on(daemon.machine(), view.leader())
                .forSilent(daemon.state(), NextStep.forStorage(view.leader()));
        ill.add(Finding.of(daemon.name(), daemon.state(), next));
      } else if (daemon.freeBytes() < DaemonWarnings.ROOM_BYTES_MIN) {
        ill.add(
            new Finding(
                DaemonWarnings.disk(daemon.name()),
                "is full",
                "only the 64 MiB are left that deleting needs, so its replicas take no more writes",
                Remedies.on(daemon.machine(), view.leader())
                    .inClass(daemon.diskClass())
                    .forFullDaemon()));
      }
    }
    for (MountView mount : view.mounts()) {
      if (!mount.isWell()) {
        ill.add(Finding.of("the mount on " + mount.mountPoint(), mount.state(), mount.next()));
      }
    }
    return ill;
  }

  public static StatusView view(
      AdminConnection connection, ClusterStatusReply status, MountProbe probe)
      throws IOException, UserError, Outcome {
    List<ProcessState> states = states(connection, status.getDaemonsList());
    List<DaemonView> daemons = new ArrayList<>();
    for (int i = 0; i < states.size(); i++) {
      daemons.add(DaemonView.of(status.getDaemons(i), states.get(i)));
    }
    return new StatusView(
        String.format(Locale.ROOT, "%016x", status.getCluster()),
        status.getVersion(),
        FeatureLevel.of(status.getLevel()),
        status.getLeader(),
        status.getAppliedIndex(),
        status.getLockdTerm(),
        status.getInGrace(),
        status.getLeases(),
        MasterViews.of(connection),
        daemons,
        status.getForeignDaemonsList().stream().map(ForeignView::of).toList(),
        status.getVolumesList().stream().map(VolumeViews.VolumeView::of).toList(),
        MountViews.of(status, probe));
  }
}
