package io.lockstep.tools.metrics;

import io.lockstep.core.Agent;
import io.lockstep.core.Totals;
import io.lockstep.fs.vfs.OperationLog.InFlight;
import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.client.ReplicationClient;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Samples a mount. Its operations are the requests of the kernel. Immutable. */
public record MountSampler(String volume, Vfs vfs, ReplicationClient files, Agent agent)
    implements Sampler {
  @Override
  public CompletableFuture<Sample> sample() {
    return CompletableFuture.supplyAsync(this::take, agent::deliver);
  }

  private Sample take() {
    List<InFlight> underWay = vfs.operations().inFlight();
    long nowNs = vfs.clock().nowNs();
    long oldestNs = underWay.stream().mapToLong(each -> nowNs - each.startNs()).max().orElse(0);
    Map<String, Totals> ended = vfs.operations().totals();
    Labels labels = Labels.of("volume", volume);
    Sample sample = new Sample(health(files.isLeaseValid(), oldestNs));
    sample.putOperations(labels, ended);
    sample.putBytes(labels, ended);
    sample.put(Metric.OPERATIONS_UNDER_WAY, labels, underWay.size());
    sample.putSeconds(Metric.OLDEST_OPERATION_SECONDS, labels, oldestNs);
    files
        .counters()
        .forEach((event, count) -> sample.put(Metric.EVENTS, labels.add("event", event), count));
    return sample;
  }

  static Health health(boolean renewed, long oldestNs) {
    if (!renewed) {
      return Health.waiting("no master has renewed the session");
    }
    return oldestNs > SlowOperations.SLOW_NS
        ? Health.stuck("an operation has lasted " + TimeUnit.NANOSECONDS.toSeconds(oldestNs) + " s")
        : Health.ok("no operation is late");
  }
}
