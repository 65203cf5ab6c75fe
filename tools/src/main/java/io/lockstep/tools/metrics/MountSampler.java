package io.lockstep.tools.metrics;

import io.lockstep.core.Agent;
import io.lockstep.core.Totals;
import io.lockstep.fs.calls.OperationLog.InFlight;
import io.lockstep.fs.calls.Waiting;
import io.lockstep.fs.vfs.SlowOperations;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.replication.client.ReplicationClient;
import io.lockstep.replication.session.Awaited;
import io.prometheus.metrics.model.snapshots.Labels;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** Samples a mount. Its operations are the requests of the kernel. Immutable. */
public record MountSampler(
    String volume,
    Vfs vfs,
    ReplicationClient files,
    Agent agent,
    Supplier<Optional<Waiting>> waiting)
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
    Optional<Waiting> calls = waiting.get();
    Sample sample = new Sample(health(files.isLeaseValid(), oldestNs, calls, nowNs));
    for (Awaited what : Awaited.values()) {
      sample.putSeconds(
          Metric.WAITING_SECONDS,
          labels.add("awaited", what.name().toLowerCase(Locale.ROOT)),
          calls.filter(each -> each.what() == what).map(each -> nowNs - each.sinceNs()).orElse(0L));
    }
    sample.putOperations(labels, ended);
    sample.putBytes(labels, ended);
    sample.put(Metric.OPERATIONS_UNDER_WAY, labels, underWay.size());
    sample.putSeconds(Metric.OLDEST_OPERATION_SECONDS, labels, oldestNs);
    files
        .counters()
        .forEach((event, count) -> sample.put(Metric.EVENTS, labels.add("event", event), count));
    return sample;
  }

  /** A mount is not stuck if a long wait for the cluster explains its late calls. */
  static Health health(boolean renewed, long oldestNs, Optional<Waiting> calls, long nowNs) {
    return calls
        .filter(each -> renewed && nowNs - each.sinceNs() > SlowOperations.SLOW_NS)
        .map(each -> Health.waiting("calls wait for " + each.what().text()))
        .orElseGet(() -> health(renewed, oldestNs));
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
