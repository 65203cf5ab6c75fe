package io.lockstep.tools.metrics;

import com.google.protobuf.ByteString;
import io.lockstep.fs.vfs.SlowOperations;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.prometheus.metrics.model.registry.MultiCollector;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/**
 * Makes {@code /metrics} and {@code /health} from the latest sample. Only ticks take samples, and
 * each page is made at most once between two ticks. So a flood of requests causes no work for the
 * rest of the process. Confined to the thread of the port.
 */
final class Pages implements AutoCloseable {
  private static final String TEXT = "text/plain; version=0.0.4; charset=utf-8";
  private static final Page NOT_FOUND =
      new Page(
          HttpResponseStatus.NOT_FOUND,
          "text/plain",
          ByteString.copyFromUtf8("there are GET /metrics and GET /health\n"));

  /** An answer. Immutable. */
  record Page(HttpResponseStatus status, String type, ByteString body) {}

  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics collections = new JvmGcMetrics();
  private final Map<String, Page> made = new HashMap<>();

  private Sample latest = new Sample(new Health(Health.State.STARTING, "not ready yet"));
  private long latestNs;
  private CompletableFuture<Sample> next = CompletableFuture.completedFuture(latest);
  private long nextNs;
  private long tickNs;
  private Sampler sampler = () -> CompletableFuture.completedFuture(latest);

  Pages(long nowNs) {
    latestNs = nowNs;
    nextNs = nowNs;
    tickNs = nowNs;
    List.of(
            collections,
            new JvmMemoryMetrics(),
            new ProcessorMetrics(),
            new FileDescriptorMetrics(),
            new UptimeMetrics())
        .forEach(binder -> binder.bindTo(registry));
    // Micrometer has no meter for a histogram that was counted elsewhere.
    registry.getPrometheusRegistry().register((MultiCollector) this::collect);
  }

  void watch(Sampler process) {
    sampler = process;
  }

  void onTick(long nowNs) {
    tickNs = nowNs;
    made.clear();
    if (next.isDone()) {
      latest = next.exceptionally(e -> new Sample(Health.stuck("sampling failed: " + e))).join();
      latestNs = nextNs;
      next = CompletableFuture.completedFuture(sampler).thenCompose(Sampler::sample);
      nextNs = nowNs;
    }
  }

  Page get(String path) {
    return switch (path) {
      case "/metrics" -> made.computeIfAbsent(path, _ -> metricsPage());
      case "/health" -> made.computeIfAbsent(path, _ -> healthPage());
      default -> NOT_FOUND;
    };
  }

  private Health health() {
    long waitedNs = tickNs - nextNs;
    return waitedNs > SlowOperations.SLOW_NS
        ? Health.stuck(
            "a thread has not answered for " + TimeUnit.NANOSECONDS.toSeconds(waitedNs) + " s")
        : latest.health();
  }

  private MetricSnapshots collect() {
    latest.put(Metric.HEALTHY, Labels.EMPTY, health().isWell());
    latest.putSeconds(Metric.SAMPLE_AGE_SECONDS, Labels.EMPTY, tickNs - latestNs);
    return new MetricSnapshots(latest.snapshots());
  }

  private Page metricsPage() {
    return new Page(HttpResponseStatus.OK, TEXT, ByteString.copyFromUtf8(registry.scrape()));
  }

  private Page healthPage() {
    Health health = health();
    JsonNode json =
        JsonNodeFactory.instance
            .objectNode()
            .put("state", health.state().name().toLowerCase(Locale.ROOT))
            .put("detail", health.detail())
            .put("operations", latest.operationCount());
    return new Page(
        health.isWell() ? HttpResponseStatus.OK : HttpResponseStatus.SERVICE_UNAVAILABLE,
        "application/json",
        ByteString.copyFromUtf8(json + "\n"));
  }

  @Override
  public void close() {
    collections.close();
    registry.close();
  }
}
