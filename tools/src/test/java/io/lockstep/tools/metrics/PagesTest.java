package io.lockstep.tools.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Tally;
import io.prometheus.metrics.model.snapshots.Labels;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class PagesTest {
  private final Pages pages = new Pages(0);
  private final List<CompletableFuture<Sample>> asked = new ArrayList<>();

  @BeforeEach
  void watch() {
    pages.watch(() -> {
      asked.add(new CompletableFuture<>());
      return asked.get(asked.size() - 1);
    });
    tick(0);
  }

  @AfterEach
  void close() {
    pages.close();
  }

  private void tick(long second) {
    pages.onTick(TimeUnit.SECONDS.toNanos(second));
  }

  private String get(String path) {
    return pages.get(path).status().code() + " " + pages.get(path).body().toStringUtf8();
  }

  @Test
  void processIsStuckWhileAnAgentHangs() {
    assertThat(get("/health")).startsWith("503").contains("starting");
    asked.get(0).complete(new Sample(Health.ok("fine")));
    tick(1);
    tick(11);
    assertThat(get("/health")).startsWith("200");
    tick(12);
    assertThat(get("/health")).startsWith("503").contains("stuck", "11 s");
    assertThat(get("/metrics"))
        .contains("lockstep_healthy 0.0", "lockstep_sample_age_seconds 12.0");
    assertThat(asked).as("samples do not pile up in the inbox").hasSize(2);
    asked.get(1).complete(new Sample(Health.ok("fine")));
    tick(13);
    assertThat(get("/health")).startsWith("200");
  }

  @Test
  void requestsBetweenTicksCauseNoWork() {
    Pages.Page first = pages.get("/metrics");
    asked.get(0).complete(new Sample(Health.ok("fine")));
    assertThat(pages.get("/metrics")).isSameAs(first);
    assertThat(asked).hasSize(1);
  }

  @Test
  void operationsAreAHistogram() {
    Tally tally = new Tally();
    tally.onEnded(1_000_000, true);
    tally.onEnded(4_000_000, false);
    Sample sample = new Sample(Health.ok("fine"));
    sample.putOperations(Labels.EMPTY, Map.of("read", tally.totals()));
    asked.get(0).complete(sample);
    tick(1);
    assertThat(get("/metrics").lines())
        .contains(
            "lockstep_operation_seconds_bucket{kind=\"read\",le=\"0.002\"} 1",
            "lockstep_operation_seconds_bucket{kind=\"read\",le=\"0.005\"} 2",
            "lockstep_operation_seconds_sum{kind=\"read\"} 0.005",
            "lockstep_operation_errors_total{kind=\"read\"} 1.0");
  }

  @Test
  void everyMetricIsDocumented() throws IOException {
    String page = Files.readString(Path.of("../docs/reference.md"));
    for (Metric metric : Metric.values()) {
      assertThat(page).contains("| `" + metric.exportedName(), metric.help);
    }
  }
}
