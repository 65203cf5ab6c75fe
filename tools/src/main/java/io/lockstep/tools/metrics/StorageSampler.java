package io.lockstep.tools.metrics;

import io.lockstep.storage.server.StorageAgents;
import io.lockstep.storage.server.StorageDaemon;
import io.lockstep.storage.server.StorageReport;
import io.lockstep.storage.server.StorageReport.OfReplica;
import io.lockstep.wire.message.ReplicaRow;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Samples a storage daemon. Its operations are the reads, writes and syncs of each replica.
 * Immutable.
 */
public record StorageSampler(StorageDaemon daemon, StorageAgents agents) implements Sampler {
  private static final List<String> EVENTS =
      List.of(
          "busy",
          "bad_requests",
          "stale_epochs",
          "stale_tokens",
          "healed_objects",
          "settled_objects",
          "quarantined",
          "corrupt_blocks");

  @Override
  public CompletableFuture<Sample> sample() {
    return Sampler.afterAll(agents.disks()).thenApplyAsync(_ -> take(), agents.control()::deliver);
  }

  private Sample take() {
    StorageReport report = daemon.report();
    Sample sample = new Sample(health(report));
    sample.put(Metric.DISK_CAPACITY_BYTES, Labels.EMPTY, report.capacityBytes());
    sample.put(Metric.DISK_FREE_BYTES, Labels.EMPTY, report.freeBytes());
    if (report.inodes().getTotal() > 0) {
      sample.put(Metric.DISK_FREE_INODES, Labels.EMPTY, report.inodes().getFree());
    }
    Map<String, Long> counters = daemon.counters();
    EVENTS.forEach(
        event -> sample.put(Metric.EVENTS, Labels.of("event", event), counters.get(event)));
    sample.put(Metric.COMPACTED_BYTES, Labels.EMPTY, counters.get("compacted_bytes"));
    for (OfReplica replica : report.replicas()) {
      ReplicaRow row = replica.row();
      Labels set = Labels.of("set", Long.toString(row.getSet()));
      sample.putOperations(set, replica.requests());
      sample.putBytes(set, replica.requests());
      sample.put(Metric.REPLICA_PENDING_OBJECTS, set, row.getPending());
      sample.put(Metric.REPLICA_LOST_BLOCKS, set, row.getScrub().getLostBlocks());
      sample.put(Metric.HEAL_REMAINING_OBJECTS, set, row.getHealTotal() - row.getHealDone());
      sample.put(Metric.HEALED_BYTES, set, row.getHealBytes());
    }
    return sample;
  }

  static Health health(StorageReport report) {
    if (!report.heard()) {
      return Health.waiting("no master answers");
    }
    List<ReplicaRow> behind =
        report.replicas().stream().filter(each -> !each.inStep()).map(OfReplica::row).toList();
    int all = report.replicas().size();
    String inStep = String.format("%d of %d replicas are in step", all - behind.size(), all);
    if (behind.isEmpty()) {
      return Health.ok(inStep);
    }
    if (behind.stream().noneMatch(ReplicaRow::getHealing)) {
      return Health.waiting(inStep + "; no heal is running");
    }
    return Health.healing(
        String.format(
            "%s; %d of %d files are healed, %d bytes copied",
            inStep,
            behind.stream().mapToLong(ReplicaRow::getHealDone).sum(),
            behind.stream().mapToLong(ReplicaRow::getHealTotal).sum(),
            behind.stream().mapToLong(ReplicaRow::getHealBytes).sum()));
  }
}
