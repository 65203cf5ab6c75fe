package io.lockstep.tools.metrics;

import io.lockstep.core.Totals;
import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The health and the metrics of a process at one moment. Confined to the thread that fills it, then
 * to the thread of the port.
 */
public final class Sample {
  private static final double NS_PER_S = 1e9;

  private final Health health;
  private final Map<Metric, Map<Labels, Double>> values = new EnumMap<>(Metric.class);
  private final Map<Labels, Totals> operations = new HashMap<>();

  Sample(Health health) {
    this.health = health;
  }

  Health health() {
    return health;
  }

  /** How many operations the process has ended. */
  long operationCount() {
    return operations.values().stream().mapToLong(Totals::count).sum();
  }

  void put(Metric metric, Labels labels, long value) {
    valuesOf(metric).put(labels, (double) value);
  }

  void put(Metric metric, Labels labels, boolean value) {
    put(metric, labels, value ? 1 : 0);
  }

  void putSeconds(Metric metric, Labels labels, long durationNs) {
    valuesOf(metric).put(labels, durationNs / NS_PER_S);
  }

  void putOperations(Labels labels, Map<String, Totals> byKind) {
    byKind.forEach((kind, totals) -> {
      operations.put(labels.add("kind", kind), totals);
      put(Metric.OPERATION_ERRORS, labels.add("kind", kind), totals.failed());
    });
  }

  void putBytes(Labels labels, Map<String, Totals> byKind) {
    Totals all = Totals.sum(byKind.values());
    put(Metric.READ_BYTES, labels, all.readBytes());
    put(Metric.WRITTEN_BYTES, labels, all.writtenBytes());
  }

  private Map<Labels, Double> valuesOf(Metric metric) {
    return values.computeIfAbsent(metric, _ -> new HashMap<>());
  }

  /** All metrics, as the Prometheus registry takes them. */
  List<MetricSnapshot> snapshots() {
    return Stream.of(Metric.values()).map(this::snapshot).toList();
  }

  private MetricSnapshot snapshot(Metric metric) {
    MetricSnapshot.Builder<?> points =
        switch (metric.type) {
          case GAUGE -> gauge(valuesOf(metric));
          case COUNTER -> counter(valuesOf(metric));
          case HISTOGRAM -> histogram();
        };
    return points.name(metric.exportedName()).help(metric.help).build();
  }

  private static GaugeSnapshot.Builder gauge(Map<Labels, Double> points) {
    GaugeSnapshot.Builder gauge = GaugeSnapshot.builder();
    points.forEach((labels, value) ->
        gauge.dataPoint(GaugeDataPointSnapshot.builder().labels(labels).value(value).build()));
    return gauge;
  }

  private static CounterSnapshot.Builder counter(Map<Labels, Double> points) {
    CounterSnapshot.Builder counter = CounterSnapshot.builder();
    points.forEach((labels, value) ->
        counter.dataPoint(CounterDataPointSnapshot.builder().labels(labels).value(value).build()));
    return counter;
  }

  private HistogramSnapshot.Builder histogram() {
    List<Double> bounds =
        IntStream.range(0, Totals.BUCKETS).mapToObj(i -> Totals.boundNs(i) / NS_PER_S).toList();
    HistogramSnapshot.Builder histogram = HistogramSnapshot.builder();
    operations.forEach((labels, totals) ->
        histogram.dataPoint(
            HistogramDataPointSnapshot.builder()
                .labels(labels)
                .classicHistogramBuckets(ClassicHistogramBuckets.of(bounds, totals.buckets()))
                .sum(totals.totalNs() / NS_PER_S)
                .build()));
    return histogram;
  }
}
