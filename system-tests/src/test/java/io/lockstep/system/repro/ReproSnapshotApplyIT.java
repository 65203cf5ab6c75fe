package io.lockstep.system.repro;

import static io.lockstep.core.Need.FUSE;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Needs;
import io.lockstep.system.rig.TestCluster;
import io.lockstep.system.rig.TestCluster.Said;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.JsonNode;

/**
 * The reproduction of CubeFS's issue 3152, as a user runs it: three masters for each variant. In
 * the gate, CheckpointInstallTest has the same mutants.
 */
@Tag("soak")
@Needs(FUSE)
class ReproSnapshotApplyIT {
  private static JsonNode repro(String variant, int exitCode) throws Exception {
    Said said =
        TestCluster.run(
            Map.of(), List.of("repro", "snapshot-apply", "--variant=" + variant, "--output=json"));
    System.out.println(said.out());
    assertThat(said.exitCode()).as(said.out() + said.err()).isEqualTo(exitCode);
    return said.json();
  }

  @Test
  void everyReadOfOursGetsAWholeState() throws Exception {
    JsonNode report = repro("lockstep", 0);
    assertThat(report.path("oldReads").asLong()).isPositive();
    assertThat(report.path("newReads").asLong()).isPositive();
    assertThat(report.path("partialReads").asLong()).isZero();
    assertThat(report.path("crashes").asInt()).isZero();
  }

  @Test
  void cubefsBeforeItsFixDies() throws Exception {
    JsonNode report = repro("cubefs-before", 1);
    assertThat(report.path("crashes").asInt()).isPositive();
    assertThat(report.path("lastWords").asString()).contains("is closed");
  }

  @Test
  void cubefsAfterItsFixAnswersHalfOfAState() throws Exception {
    assertThat(repro("cubefs-after", 1).path("partialReads").asLong()).isPositive();
  }
}
