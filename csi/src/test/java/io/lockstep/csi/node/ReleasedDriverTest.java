package io.lockstep.csi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.csi.claim.ClaimNames;
import io.lockstep.csi.claim.ClassParameters;
import io.lockstep.csi.claim.SnapshotHandle;
import io.lockstep.csi.claim.VolumeHandle;
import io.lockstep.tools.records.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.yaml.snakeyaml.Yaml;
import tools.jackson.databind.JsonNode;

/** What Kubernetes, its nodes and its operators have kept from a released driver stays valid. */
class ReleasedDriverTest {
  private static final Path CHARTS = Path.of("../tools/package/kubernetes/charts");

  @Test
  void handlesNamesAndAttributesKeepTheirMeaning() throws Exception {
    assertThat(VolumeHandle.parse("music")).isEqualTo(new VolumeHandle("music", 0));
    assertThat(SnapshotHandle.parse("pvc-1:12@csi.monday"))
        .isEqualTo(
            new SnapshotHandle(new VolumeHandle("pvc-1", 12), ClaimNames.snapshot("monday")));
    assertThat(ClaimNames.bridgeTo("pvc-2")).isEqualTo("csi-clone.pvc-2");
    assertThat(
            ClassParameters.of(
                Map.of(
                    "replicas",
                    "5",
                    "minReplicas",
                    "4",
                    "handover",
                    "false",
                    "csi.lockstep.io/shared",
                    "true")))
        .isEqualTo(new ClassParameters(5, 4, false, true, false, ""));
  }

  @Test
  void recordOfAStagedVolumeIsFound(@TempDir Path state) throws IOException {
    Path directory = state.resolve("stages/d520c6a694440d8fad4964a0758fe386e49de4e5");
    Files.writeString(
        Files.createDirectories(directory).resolve("stage.json"),
        """
        {"format":"lockstep-stage 1","handle":"pvc-1:12","volume":12,"point":"/point",
        "options":["handover"],"version":"0.3.0"}\
        """);

    assertThat(directory).hasFileName(ClaimNames.digest("/point"));
    assertThat(new Staging(state, null, null).all())
        .containsExactly(
            new Stage(Stage.FORMAT, "pvc-1:12", 12, "/point", List.of("handover"), "0.3.0"));
  }

  @ParameterizedTest
  @CsvFileSource(files = "../tools/src/test/releases/chart-values.txt", delimiter = ' ')
  void chartHasItsValue(String chart, String pointer, String type) throws IOException {
    JsonNode values =
        Json.MAPPER.valueToTree(
            new Yaml().load(Files.readString(CHARTS.resolve(chart + "/values.yaml"))));
    assertThat(values.at(pointer).getNodeType()).hasToString(type);
  }
}
