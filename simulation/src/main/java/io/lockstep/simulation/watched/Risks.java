package io.lockstep.simulation.watched;

import io.lockstep.core.SetConfig;
import io.lockstep.simulation.check.Blackout;
import io.lockstep.simulation.check.History;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.SetBlackout;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Tells whether a fault has happened after which changes that were not durable may be gone. In a
 * healthy cluster, nothing is excused. Confined to the simulation.
 */
final class Risks {
  private final Cluster cluster;
  private final boolean healthy;

  /** By mount: after how many events it was dead, or without its leases. */
  private final Map<MountNode, Long> lapses = new HashMap<>();

  /** By written file: how often one of its sets has fallen or reopened. */
  private final Map<Node, Long> falls = new HashMap<>();

  private final Map<Long, Long> reopenedEpochs = new HashMap<>();
  private long recoveries;
  private long appliedIndex;

  Risks(Cluster cluster, History history, boolean healthy) {
    this.cluster = cluster;
    this.healthy = healthy;
    history.listen(this::onBlackout);
  }

  boolean isHealthy() {
    return healthy;
  }

  void afterEvent() {
    for (MountNode mount : cluster.mounts()) {
      // A mount that goes on after a handover has lost only the writes of open files.
      if (!mount.isLeaseValid() && !mount.isTakingOver()) {
        lapses.merge(mount, 1L, Long::sum);
      }
    }
    if (cluster.masters().isLeading() && cluster.masters().appliedIndex() != appliedIndex) {
      appliedIndex = cluster.masters().appliedIndex();
      List<SetConfig> sets = cluster.masters().configs();
      sets.forEach(this::noteReopening);
      recoveries =
          Math.max(
              recoveries,
              cluster.masters().reign() + sets.stream().mapToLong(SetConfig::epoch).sum());
    }
  }

  private void noteReopening(SetConfig set) {
    Long before = reopenedEpochs.put(set.set(), set.reopenedEpoch());
    if (before != null && before < set.reopenedEpoch()) {
      onBlackout(new SetBlackout(cluster.masters(), Set.of(set.set())));
    }
  }

  private void onBlackout(Blackout blackout) {
    falls.replaceAll((file, count) -> blackout.hits(file.inode) ? count + 1 : count);
  }

  /** For the metadata that this mount writes behind from now on. */
  BooleanSupplier ofNames(MountNode writer) {
    return fromNow(() -> lapses.getOrDefault(writer, 0L));
  }

  /**
   * For its unsynced bytes. A mount may accept writes until it hears that its lease was cleared.
   */
  BooleanSupplier ofBytes(MountNode writer, Node file) {
    falls.putIfAbsent(file, 0L);
    long startNs = cluster.time().nowNs();
    BooleanSupplier late = () -> !healthy && writer.lapses().hasLostLeaseSince(file.inode, startNs);
    return either(
        either(either(ofNames(writer), late), cluster::hasClearedLeases),
        fromNow(() -> falls.get(file) + writer.losses()));
  }

  /** For the times of its writes, even synced ones: settling takes them from a member (I15). */
  BooleanSupplier ofTimes(MountNode writer, Node file) {
    return either(
        ofBytes(writer, file),
        fromNow(() -> recoveries + writer.run() + cluster.settlings(file.inode)));
  }

  private BooleanSupplier fromNow(LongSupplier faults) {
    long before = faults.getAsLong();
    return () -> !healthy && faults.getAsLong() != before;
  }

  private static BooleanSupplier either(BooleanSupplier first, BooleanSupplier second) {
    return () -> first.getAsBoolean() || second.getAsBoolean();
  }
}
