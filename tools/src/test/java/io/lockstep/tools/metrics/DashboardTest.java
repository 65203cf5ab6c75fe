package io.lockstep.tools.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.ObjectMapper;

class DashboardTest {
  private static final Path FILES = Path.of("package/monitoring");

  private static Stream<String> series(Metric metric) {
    Stream<String> endings =
        switch (metric.type) {
          case GAUGE -> Stream.of("");
          case COUNTER -> Stream.of("_total");
          case HISTOGRAM -> Stream.of("_bucket", "_count", "_sum");
        };
    return endings.map(metric.exportedName()::concat);
  }

  @Test
  void dashboardAndAlertsNameOnlyMetricsThatExist() throws IOException {
    List<String> exported = Stream.of(Metric.values()).flatMap(DashboardTest::series).toList();
    List<String> queries =
        new ObjectMapper()
            .readTree(FILES.resolve("grafana.json").toFile())
            .findValuesAsString("expr");
    assertThat(queries).isNotEmpty();
    queries.add(Files.readString(FILES.resolve("alerts.yml")));
    for (String query : queries) {
      assertThat(Pattern.compile("lockstep_\\w+").matcher(query).results().map(MatchResult::group))
          .isNotEmpty()
          .isSubsetOf(exported);
    }
  }
}
